# deploy/README.md lists the images and actions. Debian's images are named by release, and are changed by hand.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
    groups:
      actions: {patterns: ["*"]}
  - package-ecosystem: docker-compose
    directory: /
    schedule: {interval: weekly}
    allow: [{dependency-name: grafana/grafana}]

# Scrapes the compose cluster and its applications.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml
  - heartbeat.yml
  - balancer/alerts*.yml

# A file alertmanager.yml in this folder names the Alertmanager, without a restart (docs/operations/monitoring.md).
alerting:
  alertmanagers:
    - file_sd_configs: [{files: [alertmanager.yml]}]

scrape_configs:
  # The name `coordinator` stands for all running coordinators. Their list gives each target one of the jobs
  # ringleader-coordinator, ringleader-node and ringleader-gateway, which the alerts and the dashboard use.
  - job_name: ringleader
    http_sd_configs:
      - url: http://coordinator:9000/targets
        refresh_interval: 10s

  # Outside compose, leave out the folder balancer/. This job then has no target.
  - job_name: ringleader-balancer
    params: {scope: [global, frontend, backend]}
    file_sd_configs:
      - files: [balancer/targets.yml]

  # Programs that use a client library: containers with the alias `application`, and the targets in applications/.
  - job_name: ringleader-application
    dns_sd_configs:
      - names: [application]
        type: A
        port: 9464
        refresh_interval: 10s
    # HAProxy lists port 9464 of the host while a program listens there. Outside compose, delete these two lines.
    http_sd_configs:
      - {url: "http://balancer:8405/applications", refresh_interval: 10s}
    file_sd_configs:
      - files: [applications/*.yml]

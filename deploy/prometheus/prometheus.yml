# Scrapes a Ringleader cluster in a compose network: three coordinators by name, nodes by what the name `node` resolves
# to (so that nodes added by scaling are found), all on their admin ports. Adapt the targets to other places; the job
# names are what alerts.yml and the Grafana dashboard go by.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: ringleader-coordinator
    static_configs:
      - targets:
          - coordinator-0:9000
          - coordinator-1:9000
          - coordinator-2:9000

  - job_name: ringleader-node
    dns_sd_configs:
      - names: [node]
        type: A
        port: 9100
        refresh_interval: 10s

  - job_name: ringleader-gateway
    dns_sd_configs:
      - names: [gateway]
        type: A
        port: 9200
        refresh_interval: 10s

  # Programs that use a client library: containers with the alias `application`, and the targets in applications/, which
  # compose.yaml mounts.
  - job_name: ringleader-application
    dns_sd_configs:
      - names: [application]
        type: A
        port: 9464
        refresh_interval: 10s
    file_sd_configs:
      - files: [/etc/ringleader-applications/*.yml]

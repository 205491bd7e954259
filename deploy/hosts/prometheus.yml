# ../prometheus/prometheus.secure.yml for a host, which has no HAProxy and no network of containers.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [/etc/ringleader/alerts.yml, /etc/ringleader/heartbeat.yml]

alerting:
  alertmanagers:
    - file_sd_configs: [{files: [/etc/ringleader/alertmanager.yml]}]

scrape_configs:
  - job_name: ringleader
    scheme: https
    tls_config: &cluster
      ca_file: /run/ringleader/role/ca.pem
      cert_file: /run/ringleader/role/identity.pem
      key_file: /run/ringleader/role/identity.pem
      server_name: server.ringleader.internal
    http_sd_configs:
      - url: https://127.0.0.1:9000/targets
        refresh_interval: 10s
        tls_config: *cluster

  - job_name: ringleader-application
    file_sd_configs:
      - files: [/etc/ringleader/applications/*.yml]

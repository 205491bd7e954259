# prometheus.yml for a secured cluster, whose admin pages need a client certificate.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: ringleader-coordinator
    scheme: https
    tls_config: &cluster
      ca_file: /run/ringleader/role/ca.pem
      cert_file: /run/ringleader/role/identity.pem
      key_file: /run/ringleader/role/identity.pem
      server_name: server.ringleader.internal
    static_configs:
      - targets:
          - coordinator-0:9000
          - coordinator-1:9000
          - coordinator-2:9000

  - job_name: ringleader-node
    scheme: https
    tls_config: *cluster
    dns_sd_configs:
      - names: [node]
        type: A
        port: 9100
        refresh_interval: 10s

  - job_name: ringleader-gateway
    scheme: https
    tls_config: *cluster
    dns_sd_configs:
      - names: [gateway]
        type: A
        port: 9200
        refresh_interval: 10s

# The cluster of deploy/docker-compose.yml, with a Prometheus that also scrapes applications.
#
#   docker compose up -d                       DynamoDB on port 8000, gRPC on 7000, Prometheus on 9090
#   docker compose --profile example up -d     adds two chat services under light load, on 8081 and 8082
#   docker compose --profile grafana up -d     adds Grafana, on 3000
#
# All ports are on this machine's loopback. docs/operations/deployment.md has the rest.

x-logging: &logging {driver: json-file, options: {max-size: 20m, max-file: "5"}}

x-example: &example
  image: ringleader-chat
  pull_policy: never  # chat-0 builds it
  profiles: [example]
  restart: unless-stopped
  stop_signal: SIGKILL  # These programs keep no data, and process 1 would ignore SIGTERM.
  logging: *logging

x-chat: &chat
  <<: *example
  environment: {RING_COORDINATORS: "coordinator-0:7000,coordinator-1:7000,coordinator-2:7000"}
  networks:
    cluster: {aliases: [application]}  # Prometheus finds applications by this name
    door: {}

services:
  coordinator-0: {extends: {file: deploy/docker-compose.yml, service: coordinator-0}}
  coordinator-1: {extends: {file: deploy/docker-compose.yml, service: coordinator-1}}
  coordinator-2: {extends: {file: deploy/docker-compose.yml, service: coordinator-2}}
  coordinator-3: {extends: {file: deploy/docker-compose.yml, service: coordinator-3}, profiles: [more]}
  coordinator-4: {extends: {file: deploy/docker-compose.yml, service: coordinator-4}, profiles: [more]}
  node-0: {extends: {file: deploy/docker-compose.yml, service: node-0}}
  node-1: {extends: {file: deploy/docker-compose.yml, service: node-1}}
  node-2: {extends: {file: deploy/docker-compose.yml, service: node-2}}
  node-3: {extends: {file: deploy/docker-compose.yml, service: node-3}, profiles: [more]}
  node-4: {extends: {file: deploy/docker-compose.yml, service: node-4}, profiles: [more]}
  node-5: {extends: {file: deploy/docker-compose.yml, service: node-5}, profiles: [more]}
  node-6: {extends: {file: deploy/docker-compose.yml, service: node-6}, profiles: [more]}
  node-7: {extends: {file: deploy/docker-compose.yml, service: node-7}, profiles: [more]}
  node-8: {extends: {file: deploy/docker-compose.yml, service: node-8}, profiles: [more]}
  gateway: {extends: {file: deploy/docker-compose.yml, service: gateway}}
  balancer: {extends: {file: deploy/docker-compose.yml, service: balancer}}
  backups: {extends: {file: deploy/docker-compose.yml, service: backups}}

  prometheus:
    extends: {file: deploy/docker-compose.yml, service: prometheus}
    volumes: ["./deploy/prometheus/applications:/etc/ringleader-applications:ro"]
    extra_hosts: ["host.docker.internal:host-gateway"]

  chat-0:
    <<: *chat
    build:
      context: .
      dockerfile: examples/Dockerfile
      target: ${RING_IMAGE_TARGET:-image}  # `prebuilt` takes build/examples/chat
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_0:-8081}:8080"]
  chat-1:
    <<: *chat
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_1:-8082}:8080"]
  chat-load:
    <<: *example
    command: [load, "chat-0:8080", "chat-1:8080"]
    networks: [cluster]

  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:11.6.0}
    profiles: [grafana]
    restart: unless-stopped
    logging: *logging
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/ringleader.json
    volumes:
      - ./deploy/grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro
      - ./deploy/grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./deploy/grafana/ringleader.json:/etc/grafana/dashboards/ringleader.json:ro
    networks: [door]
    ports: ["127.0.0.1:${RING_COMPOSE_GRAFANA:-3000}:3000"]

networks:
  cluster: {internal: true}  # no way in or out
  door: {}

volumes:
  coordinator-0:
  coordinator-1:
  coordinator-2:
  coordinator-3:
  coordinator-4:
  nodes:
  prometheus:

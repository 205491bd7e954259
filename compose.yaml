# A cluster of containers on one machine: 3 coordinators, 3 nodes, 2 gateways, HAProxy, Prometheus and a chat example.
#
#   docker compose up -d                       gRPC on port 7000, DynamoDB on 8000, Redis on 6479, Prometheus on 9090
#   docker compose --profile example up -d     puts the chat services on 8081 and 8082 under a light load
#   docker compose --profile grafana up -d     adds Grafana, on 3000
#   docker compose logs setup                  shows the remedy if `up` has failed
#
# All ports are on this machine's loopback. .env grows and secures the cluster, and deploy/services.yml defines the
# services. docs/operations/compose.md has the rest.

x-server: &server
  depends_on: {setup: {condition: service_completed_successfully}}

services:
  setup: {extends: {file: deploy/services.yml, service: setup}}
  coordinator-0: {<<: *server, extends: {file: deploy/services.yml, service: coordinator-0}}
  coordinator-1: {<<: *server, extends: {file: deploy/services.yml, service: coordinator-1}}
  coordinator-2: {<<: *server, extends: {file: deploy/services.yml, service: coordinator-2}}
  coordinator-3: {<<: *server, extends: {file: deploy/services.yml, service: coordinator-3}}
  coordinator-4: {<<: *server, extends: {file: deploy/services.yml, service: coordinator-4}}
  node-0: {<<: *server, extends: {file: deploy/services.yml, service: node-0}}
  node-1: {<<: *server, extends: {file: deploy/services.yml, service: node-1}}
  node-2: {<<: *server, extends: {file: deploy/services.yml, service: node-2}}
  node-3: {<<: *server, extends: {file: deploy/services.yml, service: node-3}}
  node-4: {<<: *server, extends: {file: deploy/services.yml, service: node-4}}
  node-5: {<<: *server, extends: {file: deploy/services.yml, service: node-5}}
  node-6: {<<: *server, extends: {file: deploy/services.yml, service: node-6}}
  node-7: {<<: *server, extends: {file: deploy/services.yml, service: node-7}}
  node-8: {<<: *server, extends: {file: deploy/services.yml, service: node-8}}
  gateway: {<<: *server, extends: {file: deploy/services.yml, service: gateway}}
  prometheus: {<<: *server, extends: {file: deploy/services.yml, service: prometheus}}
  balancer:
    extends: {file: deploy/services.yml, service: balancer}
    depends_on: [coordinator-0]  # In an earlier release, that container had some of these ports.

  chat-0: {<<: *server, extends: {file: deploy/services.yml, service: chat-0}}
  chat-1: {<<: *server, extends: {file: deploy/services.yml, service: chat-1}}
  chat-load: {extends: {file: deploy/services.yml, service: chat-load}}
  grafana: {extends: {file: deploy/services.yml, service: grafana}}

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
  authority:
  master-keys:
  coordinator-secrets:
  node-secrets:
  gateway-secrets:
  client-secrets:
  example-secrets:

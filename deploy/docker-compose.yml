# The cluster of ../compose.yaml without the example and Grafana. Both files operate the same containers and volumes,
# with the settings of ../.env.

x-server: &server
  depends_on: {setup: {condition: service_completed_successfully}}

services:
  setup: {extends: {file: services.yml, service: setup}}
  coordinator-0: {<<: *server, extends: {file: services.yml, service: coordinator-0}}
  coordinator-1: {<<: *server, extends: {file: services.yml, service: coordinator-1}}
  coordinator-2: {<<: *server, extends: {file: services.yml, service: coordinator-2}}
  coordinator-3: {<<: *server, extends: {file: services.yml, service: coordinator-3}}
  coordinator-4: {<<: *server, extends: {file: services.yml, service: coordinator-4}}
  node-0: {<<: *server, extends: {file: services.yml, service: node-0}}
  node-1: {<<: *server, extends: {file: services.yml, service: node-1}}
  node-2: {<<: *server, extends: {file: services.yml, service: node-2}}
  node-3: {<<: *server, extends: {file: services.yml, service: node-3}}
  node-4: {<<: *server, extends: {file: services.yml, service: node-4}}
  node-5: {<<: *server, extends: {file: services.yml, service: node-5}}
  node-6: {<<: *server, extends: {file: services.yml, service: node-6}}
  node-7: {<<: *server, extends: {file: services.yml, service: node-7}}
  node-8: {<<: *server, extends: {file: services.yml, service: node-8}}
  gateway: {<<: *server, extends: {file: services.yml, service: gateway}}
  prometheus: {<<: *server, extends: {file: services.yml, service: prometheus}}
  balancer:
    extends: {file: services.yml, service: balancer}
    depends_on: [coordinator-0]  # In an earlier release, that container had some of these ports.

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

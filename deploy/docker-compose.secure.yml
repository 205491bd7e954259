# The cluster of docker-compose.yml with TLS, access control and encryption at rest (docs/operations/security.md).
#
#   docker compose -f deploy/docker-compose.secure.yml up -d --build
#   . deploy/secure/root.env
#   ringctl status
#
# Both files use the same data volumes, so this one encrypts the data of an open cluster, permanently.

x-environment: &environment
  RING_INSECURE: "false"
  RING_AWAITS_SECRETS: "true"
  RING_SECRETS: /run/ringleader/role
  RING_MASTER_KEYS: /run/ringleader/master/master.keys
  RING_CERTIFICATES: /run/ringleader/client  # for ringctl in the container; a server's certificate cannot sign in

x-coordinator: &coordinator
  environment: *environment
  volumes:
    - coordinator-secrets:/run/ringleader/role:ro
    - client-secrets:/run/ringleader/client:ro
    - master-keys:/run/ringleader/master:ro

x-node: &node
  environment: *environment
  volumes:
    - node-secrets:/run/ringleader/role:ro
    - client-secrets:/run/ringleader/client:ro
    - master-keys:/run/ringleader/master:ro

services:
  coordinator-0: {<<: *coordinator, extends: {file: docker-compose.yml, service: coordinator-0}}
  coordinator-1: {<<: *coordinator, extends: {file: docker-compose.yml, service: coordinator-1}}
  coordinator-2: {<<: *coordinator, extends: {file: docker-compose.yml, service: coordinator-2}}
  coordinator-3: {<<: *coordinator, extends: {file: docker-compose.yml, service: coordinator-3}, profiles: [more]}
  coordinator-4: {<<: *coordinator, extends: {file: docker-compose.yml, service: coordinator-4}, profiles: [more]}
  node-0: {<<: *node, extends: {file: docker-compose.yml, service: node-0}}
  node-1: {<<: *node, extends: {file: docker-compose.yml, service: node-1}}
  node-2: {<<: *node, extends: {file: docker-compose.yml, service: node-2}}
  node-3: {<<: *node, extends: {file: docker-compose.yml, service: node-3}, profiles: [more]}
  node-4: {<<: *node, extends: {file: docker-compose.yml, service: node-4}, profiles: [more]}
  node-5: {<<: *node, extends: {file: docker-compose.yml, service: node-5}, profiles: [more]}
  node-6: {<<: *node, extends: {file: docker-compose.yml, service: node-6}, profiles: [more]}
  node-7: {<<: *node, extends: {file: docker-compose.yml, service: node-7}, profiles: [more]}
  node-8: {<<: *node, extends: {file: docker-compose.yml, service: node-8}, profiles: [more]}
  gateway:
    extends: {file: docker-compose.yml, service: gateway}
    environment: {RING_INSECURE: "false", RING_AWAITS_SECRETS: "true", RING_SECRETS: /run/ringleader/role}
    volumes: ["gateway-secrets:/run/ringleader/role:ro"]
  balancer: {extends: {file: docker-compose.yml, service: balancer}}
  backups: {extends: {file: docker-compose.yml, service: backups}}

  prometheus:
    extends: {file: docker-compose.yml, service: prometheus}
    command:
      - --config.file=/etc/ringleader/prometheus.secure.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    volumes: ["client-secrets:/run/ringleader/role:ro"]

  secrets:
    image: ${RING_IMAGE:-ringleader}
    pull_policy: never
    entrypoint: [create-secrets]
    user: root
    network_mode: none
    healthcheck: {disable: true}
    environment:
      RING_COMPOSE_HOSTS: ${RING_COMPOSE_HOSTS:-}
      HOST_COORDINATORS: "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000},127.0.0.1:${RING_COMPOSE_GRPC_1:-7001},\
        127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}"
      HOST_ENDPOINT: https://127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}
    volumes:
      - master-keys:/secrets
      - authority:/secrets/authority
      - coordinator-secrets:/secrets/coordinator
      - node-secrets:/secrets/node
      - gateway-secrets:/secrets/gateway
      - client-secrets:/secrets/client
      - ${RING_COMPOSE_CLIENT_FOLDER:-./secure}:/host

networks:
  cluster: {internal: true}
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

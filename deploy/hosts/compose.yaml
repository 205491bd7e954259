# One host of a secured cluster on three hosts. Every host has this file, and its own .env beside it.
# docs/operations/three-hosts.md has the steps.

x-service: &service
  pull_policy: never
  restart: unless-stopped
  network_mode: host
  user: &user ${RING_COMPOSE_USER:?add it to .env}
  stop_grace_period: 30s
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}

x-settings: &settings
  RING_COORDINATORS: &coordinators ${RING_COMPOSE_COORDINATORS:?add it to .env}
  RING_NAME: &name ${RING_COMPOSE_NAME:?add it to .env}
  RING_SECRETS: /run/ringleader/role
  RING_MASTER_KEYS: /run/ringleader/master/master.keys

services:
  coordinator:
    <<: *service
    image: &image ${RING_IMAGE:-ringleader:serving}
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
      target: &target ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: *target}
    command: [coordinator, "--redis-listen=0.0.0.0:${RING_COMPOSE_REDIS:-6479}"]
    environment:
      <<: *settings
      RING_ADVERTISE: ${RING_COMPOSE_ADDRESS:?add it to .env}:7000
      RING_ID: ${RING_COMPOSE_ID:-0}
      RING_JOIN: ${RING_COMPOSE_JOIN:-false}
      RING_BACKUP_LOCATION: /backups
    volumes:
      - coordinator:/var/lib/ringleader
      - ${RING_COMPOSE_BACKUPS:?add it to .env}:/backups
      - ./secrets/coordinator:/run/ringleader/role:ro
      - ./secrets/client:/run/ringleader/client:ro
      - &master-keys ./secrets/master:/run/ringleader/master:ro

  node:
    <<: *service
    image: *image
    command: [node, --drain-s=20]
    environment: {<<: *settings, RING_ADVERTISE: "${RING_COMPOSE_ADDRESS}:7100", RING_ZONE: *name}
    volumes: ["node:/var/lib/ringleader", "./secrets/node:/run/ringleader/role:ro", *master-keys]

  # Each host watches all three, so the loss of any host is reported.
  prometheus:
    <<: *service
    build: {context: ../docker, dockerfile: prometheus.Dockerfile}
    command: [--config.file=/etc/ringleader/prometheus.secure.yml, --storage.tsdb.path=/prometheus,
              --query.lookback-delta=30s, "--web.listen-address=127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}"]
    extra_hosts: ["coordinator:127.0.0.1", "host.docker.internal:127.0.0.1"]
    volumes: ["prometheus:/prometheus", "../prometheus:/etc/ringleader:ro", "./secrets/client:/run/ringleader/role:ro"]
    tmpfs: [/etc/ringleader/balancer]  # Hides the target and the alert of HAProxy.

  # `docker compose run --rm ringctl status` acts as root, in this folder.
  ringctl:
    profiles: [tools]
    image: *image
    pull_policy: never
    network_mode: host
    user: *user
    entrypoint: [ringctl]
    working_dir: /host
    environment:
      RING_COORDINATORS: *coordinators
      RING_CERTIFICATES: secrets/client
      AWS_SHARED_CREDENTIALS_FILE: secrets/coordinator/root.credentials
    volumes: ["./:/host"]

volumes: {coordinator: {}, node: {}, prometheus: {}}

# One host of a secured cluster on three hosts. Every host has this file, and its own .env beside it.
# docs/operations/three-hosts.md has the steps.

x-service: &service
  pull_policy: never
  restart: unless-stopped
  network_mode: host
  user: &user ${RING_COMPOSE_USER:?add it to .env}
  stop_grace_period: 30s
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}

x-server: &server
  <<: *service
  entrypoint: [bash, /hosts/start]

x-settings: &settings
  RING_COORDINATORS: &coordinators ${RING_COMPOSE_COORDINATORS:?add it to .env}
  RING_ADVERTISE: ${RING_COMPOSE_ADDRESS:?add it to .env}:7000
  RING_COMPOSE_JOIN: ${RING_COMPOSE_JOIN:-false}
  RING_NAME: ${RING_COMPOSE_NAME:-}
  RING_SECRETS: /run/ringleader/role
  RING_MASTER_KEYS: /run/ringleader/master/master.keys

services:
  coordinator:
    <<: *server
    image: &image ${RING_IMAGE:-ringleader:serving}
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
      target: &target ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: *target}
    command: [coordinator, "--redis-listen=0.0.0.0:${RING_COMPOSE_REDIS:-6479}"]
    environment: {<<: *settings, RING_BACKUP_LOCATION: "/backups${RING_COMPOSE_BACKUPS_FOLDER:-}"}
    volumes:
      - &start ./start:/hosts/start:ro
      - coordinator:/var/lib/ringleader
      # With rslave, the container also sees a share that is mounted after its start.
      - ${RING_COMPOSE_BACKUPS:?add it to .env}:/backups:${RING_COMPOSE_BACKUPS_MOUNT:-rslave}
      - &secrets ./secrets/coordinator:/run/ringleader/role:ro
      - ./secrets/client:/run/ringleader/client:ro
      - &master-keys ./secrets/master:/run/ringleader/master:ro

  node:
    <<: *server
    image: *image
    command: [node, --drain-s=20]
    environment: {<<: *settings, RING_ADVERTISE: "${RING_COMPOSE_ADDRESS}:7100", RING_ZONE: "${RING_COMPOSE_ADDRESS}"}
    volumes: [*start, "node:/var/lib/ringleader", "./secrets/node:/run/ringleader/role:ro", *master-keys]

  # The servers make the same checks. This makes `up` fail, which shows no logs but names the service.
  check-settings:
    <<: *server
    image: *image
    restart: "no"
    healthcheck: {disable: true}
    command: [check]
    environment: *settings
    volumes: [*start, "coordinator:/var/lib/ringleader", *secrets, *master-keys]

  # Each host watches all three, so the loss of any host is reported.
  prometheus:
    <<: *service
    build: {context: ../docker, dockerfile: prometheus.Dockerfile}
    command: [--config.file=/hosts/prometheus.yml, --storage.tsdb.path=/prometheus,
              --query.lookback-delta=30s, "--web.listen-address=127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}"]
    extra_hosts: ["host.docker.internal:127.0.0.1"]
    volumes: ["prometheus:/prometheus", "./prometheus.yml:/hosts/prometheus.yml:ro", "../prometheus:/etc/ringleader:ro",
              "./secrets/client:/run/ringleader/role:ro"]
    depends_on: {check-settings: {condition: service_completed_successfully}}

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

# The services that compose.yaml and the two docker-compose files here extend. This file cannot start by itself. The
# dependencies on `setup` are in those files, because Compose v1 cannot extend a service that has any.
#
# An optional server extends one of three variants, which its variable in .env selects:
#   on      It runs.
#   off     `up` removes its container.
#   spare   It starts only when a command names it or its profile.

x-program: &program
  image: ${RING_IMAGE:-ringleader}
  pull_policy: never  # setup builds it
  restart: unless-stopped
  # Docker does not rotate logs by default, and they share a disk with the nodes' volume.
  logging: &logging {driver: json-file, options: {max-size: 20m, max-file: "5"}}
  user: ${RING_COMPOSE_USER:-7000:7000}
  environment:
    RING_FOLLOWS_SETUP: "true"
    # The secrets that setup has written turn security on. This only restarts the container when it changes.
    RING_COMPOSE_SECURE: &secure ${RING_COMPOSE_SECURE:-}

x-arguments:
  - &coordinators --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
  # These two are folders of this machine, so that `down --volumes` keeps the backups and their keys.
  - &backups "${RING_COMPOSE_BACKUPS:-./backups}:/backups"
  - &kept-secrets "${RING_COMPOSE_CLIENT_FOLDER:-./secure}:/host"

services:
  # Runs before the servers at each `up`. Only this service builds the image, because parallel builds of one tag fail.
  setup:
    image: ${RING_IMAGE:-ringleader}
    pull_policy: never
    build:
      context: ..
      dockerfile: deploy/docker/Dockerfile
      target: ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: "${RING_IMAGE_TARGET:-image}"}
    # The script comes from the checkout, so that it can recognize the image of another release.
    entrypoint: [bash, /checkout/setup]
    user: root
    network_mode: none
    healthcheck: {disable: true}
    environment:
      PROJECT: ${COMPOSE_PROJECT_NAME:-ringleader}
      RING_COMPOSE_NEW: ${RING_COMPOSE_NEW:-}
      RING_COMPOSE_SECURE: *secure
      RING_COMPOSE_REDIS_0: ${RING_COMPOSE_REDIS_0:-}
      RING_COMPOSE_HOSTS: ${RING_COMPOSE_HOSTS:-}
      RING_COMPOSE_USER: ${RING_COMPOSE_USER:-7000:7000}
      RING_COMPOSE_COORDINATOR_3: ${RING_COMPOSE_COORDINATOR_3:-}
      RING_COMPOSE_COORDINATOR_4: ${RING_COMPOSE_COORDINATOR_4:-}
      RING_COMPOSE_NODE_3: ${RING_COMPOSE_NODE_3:-}
      RING_COMPOSE_NODE_4: ${RING_COMPOSE_NODE_4:-}
      RING_COMPOSE_NODE_5: ${RING_COMPOSE_NODE_5:-}
      RING_COMPOSE_NODE_6: ${RING_COMPOSE_NODE_6:-}
      RING_COMPOSE_NODE_7: ${RING_COMPOSE_NODE_7:-}
      RING_COMPOSE_NODE_8: ${RING_COMPOSE_NODE_8:-}
      HOST_COORDINATORS: "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000},127.0.0.1:${RING_COMPOSE_GRPC_1:-7001},\
        127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}"
      HOST_ENDPOINT: https://127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}
    volumes:
      - ./docker:/checkout:ro
      - *backups
      - *kept-secrets
      - nodes:/data/nodes:ro
      - coordinator-0:/data/coordinator-0:ro
      - coordinator-1:/data/coordinator-1:ro
      - coordinator-2:/data/coordinator-2:ro
      - coordinator-3:/data/coordinator-3:ro
      - coordinator-4:/data/coordinator-4:ro
      - master-keys:/secrets
      - authority:/secrets/authority
      - coordinator-secrets:/secrets/coordinator
      - node-secrets:/secrets/node
      - gateway-secrets:/secrets/gateway
      - client-secrets:/secrets/client
      - example-secrets:/example

  coordinator-is-on:
    <<: *program
    command:
      - coordinator
      - *coordinators
      - --partitions=${RING_COMPOSE_PARTITIONS:-0}
      - --replicas=3
      - --backup-location=/backups
      - --redis-listen=0.0.0.0:6379
    stop_grace_period: 20s
    volumes:
      - *backups
      - coordinator-secrets:/run/ringleader/role:ro
      - client-secrets:/run/ringleader/client:ro
      - master-keys:/run/ringleader/master:ro
    networks:
      cluster: {aliases: [coordinator]}  # HAProxy and Prometheus find the running coordinators by this name
      door: {}
  coordinator-is-off: {extends: {service: coordinator-is-on}, scale: 0}
  coordinator-is-spare: {extends: {service: coordinator-is-on}, profiles: [more]}

  coordinator-0:
    extends: {service: "coordinator-is-${RING_COMPOSE_COORDINATOR_0:-on}"}
    environment: {RING_NAME: coordinator-0, RING_ID: "0"}
    volumes: ["coordinator-0:/var/lib/ringleader"]
    ports: ["127.0.0.1:${RING_COMPOSE_ADMIN_0:-9000}:9000"]
  coordinator-1:
    extends: {service: "coordinator-is-${RING_COMPOSE_COORDINATOR_1:-on}"}
    environment: {RING_NAME: coordinator-1, RING_ID: "1"}
    volumes: ["coordinator-1:/var/lib/ringleader"]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000"
      - "127.0.0.1:${RING_COMPOSE_REDIS_1:-6380}:6379"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_1:-9001}:9000"
  coordinator-2:
    extends: {service: "coordinator-is-${RING_COMPOSE_COORDINATOR_2:-on}"}
    environment: {RING_NAME: coordinator-2, RING_ID: "2"}
    volumes: ["coordinator-2:/var/lib/ringleader"]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_2:-8002}:8000"
      - "127.0.0.1:${RING_COMPOSE_REDIS_2:-6381}:6379"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_2:-9002}:9000"
  coordinator-3:
    extends: {service: "coordinator-is-${RING_COMPOSE_COORDINATOR_3:-spare}"}
    environment: {RING_NAME: coordinator-3, RING_ADVERTISE: "coordinator-3:7000", RING_JOIN: "true"}
    volumes: ["coordinator-3:/var/lib/ringleader"]
  coordinator-4:
    extends: {service: "coordinator-is-${RING_COMPOSE_COORDINATOR_4:-spare}"}
    environment: {RING_NAME: coordinator-4, RING_ADVERTISE: "coordinator-4:7000", RING_JOIN: "true"}
    volumes: ["coordinator-4:/var/lib/ringleader"]

  # Each node is a service of its own. Compose removes and recreates the replicas of a scaled service together, which
  # costs partitions their quorum.
  node-is-on:
    <<: *program
    command: [node, *coordinators, --drain-s=20]
    # Longer than --drain-s, so that the node can transfer leadership before it ends.
    stop_grace_period: 30s
    volumes:
      - nodes:/var/lib/ringleader
      - node-secrets:/run/ringleader/role:ro
      - client-secrets:/run/ringleader/client:ro
      - master-keys:/run/ringleader/master:ro
    networks: [cluster]
  node-is-off: {extends: {service: node-is-on}, scale: 0}
  node-is-spare: {extends: {service: node-is-on}, profiles: [more]}

  # Each node has a port of its own. gRPC resolves a name again only when connecting fails, so with one port a peer
  # would stay connected to the container that has taken over the name's old IP address.
  node-0:
    extends: {service: "node-is-${RING_COMPOSE_NODE_0:-on}"}
    environment: {RING_NODE_DIRECTORY: node-0, RING_ADVERTISE: "node-0:7100"}
  node-1:
    extends: {service: "node-is-${RING_COMPOSE_NODE_1:-on}"}
    environment: {RING_NODE_DIRECTORY: node-1, RING_ADVERTISE: "node-1:7101"}
  node-2:
    extends: {service: "node-is-${RING_COMPOSE_NODE_2:-on}"}
    environment: {RING_NODE_DIRECTORY: node-2, RING_ADVERTISE: "node-2:7102"}
  node-3:
    extends: {service: "node-is-${RING_COMPOSE_NODE_3:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-3, RING_ADVERTISE: "node-3:7103"}
  node-4:
    extends: {service: "node-is-${RING_COMPOSE_NODE_4:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-4, RING_ADVERTISE: "node-4:7104"}
  node-5:
    extends: {service: "node-is-${RING_COMPOSE_NODE_5:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-5, RING_ADVERTISE: "node-5:7105"}
  node-6:
    extends: {service: "node-is-${RING_COMPOSE_NODE_6:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-6, RING_ADVERTISE: "node-6:7106"}
  node-7:
    extends: {service: "node-is-${RING_COMPOSE_NODE_7:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-7, RING_ADVERTISE: "node-7:7107"}
  node-8:
    extends: {service: "node-is-${RING_COMPOSE_NODE_8:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-8, RING_ADVERTISE: "node-8:7108"}

  # Gateways keep no data, so any number of them may start and stop.
  gateway:
    <<: *program
    command:
      - gateway
      - *coordinators
      - --redis-listen=0.0.0.0:6379
    environment:
      RING_FOLLOWS_SETUP: "true"
      RING_COMPOSE_SECURE: *secure
      RING_REDIS_CLUSTER_ADDRESS: ${RING_COMPOSE_REDIS_CLUSTER:-}
    scale: ${RING_COMPOSE_GATEWAYS:-2}
    stop_grace_period: 30s
    volumes: ["gateway-secrets:/run/ringleader/role:ro"]
    networks: [cluster]

  balancer:
    image: ringleader-haproxy
    pull_policy: never
    build: haproxy
    restart: unless-stopped
    logging: *logging
    networks: [cluster, door]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000"
      # Many machines run a Redis of their own on 6379, so Docker chooses this port unless the variable is set.
      - "127.0.0.1:${RING_COMPOSE_REDIS_0:-}:6379"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB:-8200}:8200"
      - "127.0.0.1:${RING_COMPOSE_REDIS:-6479}:6479"

  prometheus:
    image: ringleader-prometheus
    pull_policy: never
    build:
      context: docker
      dockerfile: prometheus.Dockerfile
      args: {PROMETHEUS_IMAGE: "${PROMETHEUS_IMAGE:-packaged}"}
    entrypoint:
      - sh
      - -c
      - |
        if [ -e /run/ringleader/role/identity.pem ]; then variant=.secure; else variant=; fi
        exec prometheus --config.file=/etc/ringleader/prometheus$$variant.yml "$$@"
      - prometheus
    command:
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
      # After a restart, the last samples count as current for this long. The default of 5m would fire old alerts.
      - --query.lookback-delta=30s
    environment: {RING_COMPOSE_SECURE: *secure}
    restart: unless-stopped
    logging: *logging
    volumes:
      - ./prometheus:/etc/ringleader:ro
      - ${RING_COMPOSE_PROMETHEUS_DATA:-prometheus}:/prometheus
      - client-secrets:/run/ringleader/role:ro
    extra_hosts: ["host.docker.internal:host-gateway"]
    networks: [cluster, door]
    ports: ["127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}:9090"]

  chat-is-on: &example
    image: ringleader-chat
    pull_policy: never  # chat-0 builds it
    restart: unless-stopped
    stop_signal: SIGKILL  # These programs keep no data, and process 1 would ignore SIGTERM.
    logging: *logging
    environment:
      RING_COORDINATORS: coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
      RING_COMPOSE_SECURE: *secure
    volumes: ["example-secrets:/run/ringleader:ro"]
    networks:
      cluster: {aliases: [application]}  # Prometheus finds applications by this name
      door: {}
  chat-is-off: {extends: {service: chat-is-on}, profiles: [example]}
  # The prebuilt programs do not include the example.
  chat-is-default: {extends: {service: "chat-is-${RING_IMAGE_TARGET:-image}"}}
  chat-is-image: {extends: {service: chat-is-on}}
  chat-is-prebuilt: {extends: {service: chat-is-off}}

  chat-0:
    extends: {service: "chat-is-${RING_COMPOSE_EXAMPLE:-default}"}
    build:
      context: ..
      dockerfile: examples/Dockerfile
      target: ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: "${RING_IMAGE_TARGET:-image}"}
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_0:-8081}:8080"]
  chat-1:
    extends: {service: "chat-is-${RING_COMPOSE_EXAMPLE:-default}"}
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_1:-8082}:8080"]
  chat-load:
    <<: *example
    command: [load, "chat-0:8080", "chat-1:8080"]
    profiles: [example]
    environment: {}
    volumes: []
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
      - ./grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro
      - ./grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./grafana/ringleader.json:/etc/grafana/dashboards/ringleader.json:ro
    networks: [door]
    ports: ["127.0.0.1:${RING_COMPOSE_GRAFANA:-3000}:3000"]

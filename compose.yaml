# A cluster on one machine: 3 coordinators, 3 nodes, 2 gateways, HAProxy, Prometheus and a chat example.
#
#   docker compose up -d         gRPC on port 7000, DynamoDB on 8000, Redis on 6479, Prometheus on 9090
#   docker compose logs setup    shows the remedy if `up` has failed
#   deploy/upgrade               builds this checkout, and replaces one server at a time
#
# .env grows and secures the cluster. Each `extends` adds only an on/off switch or a folder that .env chooses, such as
# the coordinators' /backups. docs/operations/compose.md has the rest.
#
# docs/generate copies these variables of .env into the reference:
#   COMPOSE_PROJECT_NAME: The prefix of the containers and volumes; a second cluster also needs its own ports, folders
#     and `RING_IMAGE`.
#   RING_COMPOSE_BACKUPS: The backup folder, relative to `deploy/`.
#   RING_COMPOSE_BACKUPS_MOUNT: With `rslave`, the servers also see a share that is mounted there after their start.
#   RING_COMPOSE_CLIENT_FOLDER: The folder of `root.env` and `secrets/`, relative to `deploy/`.
#   RING_COMPOSE_PARTITIONS: The partitions of a new cluster.
#   RING_COMPOSE_PROMETHEUS_DATA: A folder for Prometheus's data, which its user must be able to write.
#   RING_COMPOSE_REDIS_CLUSTER: HAProxy's address for Redis clients in cluster mode.
#   RING_COMPOSE_USER: The numeric user and group of a new cluster's servers; by default `7000:7000`.
#   RING_IMAGE: The name of the image.
#   PROMETHEUS_IMAGE: After `docker compose build prometheus`, takes Prometheus from this image instead of Debian's
#     package.
#   GRAFANA_IMAGE: The image of Grafana.

x-shared:
  - &image ${RING_IMAGE:-ringleader:serving}
  - &coordinators --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
  - &switches ././deploy/switches.yml  # podman-compose drops one "./", and needs another.
  - &setup setup:/run/setup:ro
  - &coordinator-secrets coordinator-secrets:/run/ringleader/role:ro
  - &client-secrets client-secrets:/run/ringleader/client:ro
  - &master-keys master-keys:/run/ringleader/master:ro
  # Compose stops the dependants of a changed service, so these wait for a file of `setup` instead of depending on it.
  - &after-setup >-
    trap exit TERM; [ -e /run/setup/start ] || echo "waiting for the service setup";
    until [ -e /run/setup/start ]; do sleep 1; done; exec sh /run/setup/start "$$0" "$$@"

x-service: &service
  pull_policy: never
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}  # The logs share a disk with the data.

x-server: &server
  <<: *service
  image: *image
  entrypoint: [sh, -c, *after-setup, entrypoint]
  user: ${RING_COMPOSE_USER:-7000:7000}
  stop_grace_period: 30s  # Longer than --drain-s, in which a node transfers leadership.
  networks: [cluster]

# Coordinators keep the metadata, and serve clients.
x-coordinator: &coordinator
  <<: *server
  command: [coordinator, *coordinators, --replicas=3, --backup-location=/backups, "--redis-listen=0.0.0.0:6379"]
  networks: {cluster: {aliases: [coordinator]}, door: {}}  # HAProxy and Prometheus find them by the alias.

# Nodes keep the items, each in its own directory of one volume.
x-node: &node
  <<: *server
  command: [node, *coordinators, --drain-s=20]
  volumes: ["nodes:/var/lib/ringleader", *setup, "node-secrets:/run/ringleader/role:ro", *client-secrets, *master-keys]

services:
  # Builds the image, checks .env against the data, and hands out the secrets. Compose v1 needs it to come first.
  setup:
    extends: {file: *switches, service: setup}
    <<: &task {image: *image, pull_policy: never, user: root, network_mode: none, healthcheck: {disable: true}}
    build:
      context: .
      dockerfile: deploy/docker/Dockerfile
      target: &target ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: *target, SERVED_IMAGE: *image}
    entrypoint: [bash, /checkout/deploy/docker/setup]
    environment: [
      "PROJECT=${COMPOSE_PROJECT_NAME:-ringleader}", RING_IMAGE, RING_IMAGE_TARGET, RING_COMPOSE_NEW, RING_COMPOSE_USER,
      RING_COMPOSE_SECURE, RING_COMPOSE_HOSTS, RING_COMPOSE_PARTITIONS, RING_COMPOSE_REDIS_CLUSTER,
      RING_COMPOSE_GRPC_0, RING_COMPOSE_GRPC_1, RING_COMPOSE_GRPC_2, RING_COMPOSE_DYNAMODB_0, RING_COMPOSE_REDIS_0,
      RING_COMPOSE_COORDINATOR_3, RING_COMPOSE_COORDINATOR_4, RING_COMPOSE_NODE_3, RING_COMPOSE_NODE_4,
      RING_COMPOSE_NODE_5, RING_COMPOSE_NODE_6, RING_COMPOSE_NODE_7, RING_COMPOSE_NODE_8]
    volumes: [
      "./:/checkout:ro", "setup:/run/setup", "nodes:/data/nodes:ro", "coordinator-0:/data/coordinator-0:ro",
      "coordinator-1:/data/coordinator-1:ro", "coordinator-2:/data/coordinator-2:ro",
      "coordinator-3:/data/coordinator-3:ro", "coordinator-4:/data/coordinator-4:ro",
      "master-keys:/secrets", "authority:/secrets/authority", "coordinator-secrets:/secrets/coordinator",
      "node-secrets:/secrets/node", "gateway-secrets:/secrets/gateway", "client-secrets:/secrets/client",
      "example-secrets:/example"]

  coordinator-0:
    <<: *coordinator
    extends: {file: *switches, service: "coordinator-${RING_COMPOSE_COORDINATOR_0:-on}"}
    environment: {RING_NAME: coordinator-0, RING_ID: "0"}
    volumes: ["coordinator-0:/var/lib/ringleader", *setup, *coordinator-secrets, *client-secrets, *master-keys]
    ports: ["127.0.0.1:${RING_COMPOSE_ADMIN_0:-9000}:9000"]
  coordinator-1:
    <<: *coordinator
    extends: {file: *switches, service: "coordinator-${RING_COMPOSE_COORDINATOR_1:-on}"}
    environment: {RING_NAME: coordinator-1, RING_ID: "1"}
    volumes: ["coordinator-1:/var/lib/ringleader", *setup, *coordinator-secrets, *client-secrets, *master-keys]
    ports:
      - 127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000
      - 127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000
      - 127.0.0.1:${RING_COMPOSE_REDIS_1:-6380}:6379
      - 127.0.0.1:${RING_COMPOSE_ADMIN_1:-9001}:9000
  coordinator-2:
    <<: *coordinator
    extends: {file: *switches, service: "coordinator-${RING_COMPOSE_COORDINATOR_2:-on}"}
    environment: {RING_NAME: coordinator-2, RING_ID: "2"}
    volumes: ["coordinator-2:/var/lib/ringleader", *setup, *coordinator-secrets, *client-secrets, *master-keys]
    ports:
      - 127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}:7000
      - 127.0.0.1:${RING_COMPOSE_DYNAMODB_2:-8002}:8000
      - 127.0.0.1:${RING_COMPOSE_REDIS_2:-6381}:6379
      - 127.0.0.1:${RING_COMPOSE_ADMIN_2:-9002}:9000

  # Each node is a service, because Compose replaces the replicas of one service together. Each has its own port,
  # because a peer would otherwise stay connected to the container that has taken over a node's old IP address.
  node-0:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_0:-on}"}
    environment: {RING_NODE_DIRECTORY: node-0, RING_ADVERTISE: "node-0:7100"}
  node-1:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_1:-on}"}
    environment: {RING_NODE_DIRECTORY: node-1, RING_ADVERTISE: "node-1:7101"}
  node-2:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_2:-on}"}
    environment: {RING_NODE_DIRECTORY: node-2, RING_ADVERTISE: "node-2:7102"}

  # Gateways serve clients and keep no data.
  gateway:
    <<: *server
    command: [gateway, *coordinators, "--redis-listen=0.0.0.0:6379"]
    scale: ${RING_COMPOSE_GATEWAYS:-2}
    volumes: [*setup, "gateway-secrets:/run/ringleader/role:ro"]

  balancer:
    <<: *service
    image: ringleader-balancer
    build: {context: ./deploy/haproxy}
    user: root  # It reads the checkout, and then serves as the user haproxy.
    volumes: ["./deploy/haproxy:/etc/haproxy:ro"]
    environment: {APPLICATION_HOST: host.docker.internal}
    extra_hosts: &host ["host.docker.internal:${RING_COMPOSE_HOST_ADDRESS:-host-gateway}"]
    networks: [cluster, door]
    ports:
      - 127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000      # gRPC of the coordinators
      - 127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000  # DynamoDB of the coordinators
      - 127.0.0.1:${RING_COMPOSE_DYNAMODB:-8200}:8200    # DynamoDB of the gateways
      - 127.0.0.1:${RING_COMPOSE_REDIS:-6479}:6479       # Redis of the gateways
      - 127.0.0.1:${RING_COMPOSE_REDIS_0:-}:6379         # The same on any port, because 6379 is often taken

  prometheus:
    <<: *service
    extends: {file: *switches, service: prometheus}
    image: ringleader-prometheus
    build:
      context: ./deploy/docker
      dockerfile: prometheus.Dockerfile
      args: {PROMETHEUS_IMAGE: "${PROMETHEUS_IMAGE:-packaged}"}
    entrypoint: [sh, -c, *after-setup, prometheus]
    # With the default lookback of 5m, old alerts would fire after a restart.
    command: [--storage.tsdb.path=/prometheus, --storage.tsdb.retention.time=15d, --query.lookback-delta=30s]
    volumes: ["./deploy/prometheus:/etc/ringleader:ro", *setup, "client-secrets:/run/ringleader/role:ro"]
    extra_hosts: *host
    networks: [cluster, door]
    ports: ["127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}:9090"]

  # Fails if it is time for deploy/upgrade. `up -d` shows no logs, but it names a service that has failed.
  servers-match-checkout:
    <<: *task
    entrypoint: [sh, -c, "! grep -s . /run/setup/outdated"]
    volumes: [*setup]
    depends_on: {setup: &completed {condition: service_completed_successfully}}

  # While it runs, a build refuses to replace the servers' image, because `up` would then restart all of them at once.
  build-guard:
    <<: [*task, *service]
    entrypoint: [bash, /deploy/docker/build-guard, mark, *image]
    volumes: ["./deploy/:/deploy"]

  # Makes `up` report both checks, and is healthy while the cluster serves through HAProxy.
  ready:
    <<: *service
    image: ringleader-balancer
    entrypoint: [sleep, infinity]
    stop_signal: SIGKILL
    environment: {BALANCER: balancer}
    networks: [cluster]
    depends_on: {servers-match-checkout: *completed, gateway: &started {condition: service_started}, balancer: *started}

  # Optional servers, which .env turns on.
  coordinator-3:
    <<: *coordinator
    extends: {file: *switches, service: "coordinator-${RING_COMPOSE_COORDINATOR_3:-spare}"}
    environment: {RING_NAME: coordinator-3, RING_ADVERTISE: "coordinator-3:7000", RING_JOIN: "true"}
    volumes: ["coordinator-3:/var/lib/ringleader", *setup, *coordinator-secrets, *client-secrets, *master-keys]
  coordinator-4:
    <<: *coordinator
    extends: {file: *switches, service: "coordinator-${RING_COMPOSE_COORDINATOR_4:-spare}"}
    environment: {RING_NAME: coordinator-4, RING_ADVERTISE: "coordinator-4:7000", RING_JOIN: "true"}
    volumes: ["coordinator-4:/var/lib/ringleader", *setup, *coordinator-secrets, *client-secrets, *master-keys]
  node-3:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_3:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-3, RING_ADVERTISE: "node-3:7103"}
  node-4:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_4:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-4, RING_ADVERTISE: "node-4:7104"}
  node-5:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_5:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-5, RING_ADVERTISE: "node-5:7105"}
  node-6:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_6:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-6, RING_ADVERTISE: "node-6:7106"}
  node-7:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_7:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-7, RING_ADVERTISE: "node-7:7107"}
  node-8:
    <<: *node
    extends: {file: *switches, service: "node-${RING_COMPOSE_NODE_8:-spare}"}
    environment: {RING_NODE_DIRECTORY: node-8, RING_ADVERTISE: "node-8:7108"}

  # The example. `--profile example` adds a light load.
  chat-0:
    <<: &chat
      <<: *service
      extends:
        file: *switches
        service: chat-${RING_COMPOSE_EXAMPLE:-default}-${RING_IMAGE_TARGET:-image}
      image: ringleader-chat
      init: true  # As process 1, the program would ignore SIGTERM.
      entrypoint: [sh, -c, *after-setup]
      command: [chat]
      environment: {RING_COORDINATORS: "coordinator-0:7000,coordinator-1:7000,coordinator-2:7000"}
      volumes: [*setup, "example-secrets:/run/ringleader:ro"]
      networks: {cluster: {aliases: [application]}, door: {}}  # Prometheus finds applications by the alias.
    build: {context: ., dockerfile: examples/Dockerfile, target: *target, args: {RING_IMAGE_TARGET: *target}}
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_0:-8081}:8080"]
  chat-1:
    <<: *chat
    ports: ["127.0.0.1:${RING_COMPOSE_CHAT_1:-8082}:8080"]
  chat-load:
    <<: *service
    profiles: [example]
    image: ringleader-chat
    command: [load, "chat-0:8080", "chat-1:8080"]
    stop_signal: SIGKILL
    networks: [cluster]

  grafana:
    <<: *service
    profiles: [grafana]
    image: ${GRAFANA_IMAGE:-grafana/grafana:13.4.1}
    pull_policy: if_not_present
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

volumes: {
  coordinator-0: {}, coordinator-1: {}, coordinator-2: {}, coordinator-3: {}, coordinator-4: {}, nodes: {},
  prometheus: {}, setup: {}, authority: {}, master-keys: {}, coordinator-secrets: {}, node-secrets: {},
  gateway-secrets: {}, client-secrets: {}, example-secrets: {}}

# A cluster of containers on one machine: 3 coordinators, 3 nodes, 2 gateways behind HAProxy, and Prometheus.
# `docker-compose` (v1) works too.
#
#   docker compose -f deploy/docker-compose.yml up -d --build
#   docker compose -f deploy/docker-compose.yml up -d node-3 node-4      adds two nodes
#   docker compose -f deploy/docker-compose.yml up -d coordinator-3 coordinator-4
#   docker compose -f deploy/docker-compose.yml up -d --scale gateway=4 gateway
#   ringctl --coordinators 127.0.0.1:7000,127.0.0.1:7001,127.0.0.1:7002 --route coordinators status
#   AWS_ACCESS_KEY_ID=local AWS_SECRET_ACCESS_KEY=local \
#     aws dynamodb list-tables --region us-east-1 --endpoint-url http://127.0.0.1:8200
#
# Nodes are on a private network: clients reach them through HAProxy or the coordinators, whose ports are published
# on this machine's loopback only. This cluster has no authentication or TLS; docker-compose.secure.yml has both.
# docs/operations/deployment.md has the rest.

# Docker does not rotate logs by default, and they share a disk with the nodes' volume.
x-logging: &logging {driver: json-file, options: {max-size: 20m, max-file: "5"}}

x-program: &program
  image: ${RING_IMAGE:-ringleader}
  pull_policy: never  # coordinator-0 builds it
  restart: unless-stopped
  logging: *logging

# A folder of this machine, so that `down --volumes` keeps the backups.
x-backups: &backups "${RING_COMPOSE_BACKUPS:-./backups}:/backups"

x-coordinator: &coordinator
  <<: *program
  command:
    - coordinator
    - --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
    - --partitions=${RING_COMPOSE_PARTITIONS:-0}
    - --replicas=3
    - --backup-location=/backups
    - --redis-listen=0.0.0.0:6379
  stop_grace_period: 20s
  networks: [cluster, door]

# Each node is a service of its own. Compose removes and recreates the replicas of a scaled service together, which
# costs partitions their quorum.
x-node: &node
  <<: *program
  command:
    - node
    - --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
    - --drain-s=20
  # Longer than --drain-s, so that the node can transfer leadership before it ends.
  stop_grace_period: 30s
  volumes: ["nodes:/var/lib/ringleader"]
  networks:
    cluster: {aliases: [node]}  # Prometheus finds the nodes by this name

services:
  # Only this service builds the image, because parallel builds of one tag fail. It must stay the first.
  coordinator-0:
    <<: *coordinator
    build:
      context: ..
      dockerfile: deploy/docker/Dockerfile
      target: ${RING_IMAGE_TARGET:-image}  # `prebuilt` takes the programs from build/bin
    environment: {RING_ID: "0", RING_INSECURE: "true"}
    volumes: ["coordinator-0:/var/lib/ringleader", *backups]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000"
      - "127.0.0.1:${RING_COMPOSE_REDIS_0:-6379}:6379"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_0:-9000}:9000"
  coordinator-1:
    <<: *coordinator
    environment: {RING_ID: "1", RING_INSECURE: "true"}
    volumes: ["coordinator-1:/var/lib/ringleader", *backups]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000"
      - "127.0.0.1:${RING_COMPOSE_REDIS_1:-6380}:6379"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_1:-9001}:9000"
  coordinator-2:
    <<: *coordinator
    environment: {RING_ID: "2", RING_INSECURE: "true"}
    volumes: ["coordinator-2:/var/lib/ringleader", *backups]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_2:-8002}:8000"
      - "127.0.0.1:${RING_COMPOSE_REDIS_2:-6381}:6379"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_2:-9002}:9000"
  # These start only when a command names them, and add themselves to the cluster.
  coordinator-3:
    <<: *coordinator
    environment: {RING_ADVERTISE: "coordinator-3:7000", RING_JOIN: "true", RING_INSECURE: "true"}
    volumes: ["coordinator-3:/var/lib/ringleader", *backups]
    profiles: [more]
  coordinator-4:
    <<: *coordinator
    environment: {RING_ADVERTISE: "coordinator-4:7000", RING_JOIN: "true", RING_INSECURE: "true"}
    volumes: ["coordinator-4:/var/lib/ringleader", *backups]
    profiles: [more]

  node-0: {<<: *node, environment: {RING_NODE_DIRECTORY: node-0, RING_INSECURE: "true"}}
  node-1: {<<: *node, environment: {RING_NODE_DIRECTORY: node-1, RING_INSECURE: "true"}}
  node-2: {<<: *node, environment: {RING_NODE_DIRECTORY: node-2, RING_INSECURE: "true"}}
  # These start only when a command names them, and a plain `up` leaves them running.
  node-3: {<<: *node, environment: {RING_NODE_DIRECTORY: node-3, RING_INSECURE: "true"}, profiles: [more]}
  node-4: {<<: *node, environment: {RING_NODE_DIRECTORY: node-4, RING_INSECURE: "true"}, profiles: [more]}
  node-5: {<<: *node, environment: {RING_NODE_DIRECTORY: node-5, RING_INSECURE: "true"}, profiles: [more]}
  node-6: {<<: *node, environment: {RING_NODE_DIRECTORY: node-6, RING_INSECURE: "true"}, profiles: [more]}
  node-7: {<<: *node, environment: {RING_NODE_DIRECTORY: node-7, RING_INSECURE: "true"}, profiles: [more]}
  node-8: {<<: *node, environment: {RING_NODE_DIRECTORY: node-8, RING_INSECURE: "true"}, profiles: [more]}

  # Gateways keep no data, so any number of them may start and stop.
  gateway:
    <<: *program
    command:
      - gateway
      - --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
      - --redis-listen=0.0.0.0:6379
    environment: {RING_INSECURE: "true", RING_REDIS_CLUSTER_ADDRESS: "${RING_COMPOSE_REDIS_CLUSTER:-}"}
    scale: ${RING_COMPOSE_GATEWAYS:-2}
    stop_grace_period: 30s
    networks: [cluster]

  balancer:
    image: ringleader-haproxy
    pull_policy: never
    build: haproxy
    restart: unless-stopped
    logging: *logging
    networks: [cluster, door]
    ports:
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB:-8200}:8200"
      - "127.0.0.1:${RING_COMPOSE_REDIS:-6479}:6479"

  # Docker creates a missing folder for root. This gives it to the servers' user, and ends.
  backups:
    <<: *program
    restart: "no"
    entrypoint: [chown, "ringleader:", /backups]
    user: root
    network_mode: none
    healthcheck: {disable: true}
    volumes: [*backups]

  prometheus:
    image: ringleader-prometheus
    pull_policy: never
    build:
      context: docker
      dockerfile: prometheus.Dockerfile
      args: {PROMETHEUS_IMAGE: "${PROMETHEUS_IMAGE:-packaged}"}
    entrypoint: ["prometheus"]
    command:
      - --config.file=/etc/ringleader/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    restart: unless-stopped
    logging: *logging
    volumes:
      - ./prometheus:/etc/ringleader:ro
      - prometheus:/prometheus
    networks: [cluster, door]
    ports: ["127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}:9090"]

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

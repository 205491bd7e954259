# A cluster of containers on one machine: 3 coordinators, 3 nodes, Prometheus.
#
#   docker-compose -f deploy/docker-compose.yml up -d --build            --scale node=5 for more nodes
#   ringctl --coordinators 127.0.0.1:7000,127.0.0.1:7001,127.0.0.1:7002 --route coordinators status
#   AWS_ACCESS_KEY_ID=local AWS_SECRET_ACCESS_KEY=local \
#     aws dynamodb list-tables --region us-east-1 --endpoint-url http://127.0.0.1:8000
#
# Nodes are on a private network: clients reach them through the coordinators, whose ports are published on this
# machine's loopback only. There is neither authentication nor TLS yet, and --insecure says so: who reaches a
# port rules the cluster. docs/operations/deployment.md has the rest.
version: "3.8"

x-program: &program
  image: ${RING_IMAGE:-ringleader}
  build:
    context: ..
    dockerfile: deploy/docker/Dockerfile
    target: ${RING_IMAGE_TARGET:-image}  # `prebuilt` takes the programs from build/bin
  restart: unless-stopped

x-coordinator: &coordinator
  <<: *program
  stop_grace_period: 15s
  networks: [cluster, door]

services:
  coordinator-0:
    <<: *coordinator
    command: &coordinator-command
      - coordinator
      - --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
      - --partitions=${RING_COMPOSE_PARTITIONS:-64}
      - --replicas=3
      - --insecure
    environment: {RING_ID: "0"}
    volumes: ["coordinator-0:/var/lib/ringleader"]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_0:-9000}:9000"
  coordinator-1:
    <<: *coordinator
    command: *coordinator-command
    environment: {RING_ID: "1"}
    volumes: ["coordinator-1:/var/lib/ringleader"]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_1:-9001}:9000"
  coordinator-2:
    <<: *coordinator
    command: *coordinator-command
    environment: {RING_ID: "2"}
    volumes: ["coordinator-2:/var/lib/ringleader"]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_2:-8002}:8000"
      - "127.0.0.1:${RING_COMPOSE_ADMIN_2:-9002}:9000"

  node:
    <<: *program
    command:
      - node
      - --coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000
      - --drain-s=20
      - --insecure
    scale: 3
    # Longer than --drain-s: leaderships are handed over before the process ends.
    stop_grace_period: 30s
    # One for all replicas: each takes a directory in it (deploy/docker/entrypoint).
    volumes: ["nodes:/var/lib/ringleader"]
    networks: [cluster]

  prometheus:
    image: ${PROMETHEUS_IMAGE:-ringleader-prometheus}
    build:
      context: docker
      dockerfile: prometheus.Dockerfile
    entrypoint: ["prometheus"]
    command:
      - --config.file=/etc/ringleader/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    restart: unless-stopped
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
  nodes:
  prometheus:

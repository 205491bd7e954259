# Two small regions on one machine, for trying global tables (docs/global-tables.md). Each has one coordinator and one
# node, and no authentication. Only the coordinators share a network.

x-program: &program
  image: ${RING_IMAGE:-ringleader}
  pull_policy: never  # east builds it
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
  environment: {RING_INSECURE: "true"}

services:
  east:
    <<: *program
    build:
      context: ..
      dockerfile: deploy/docker/Dockerfile
      target: ${RING_IMAGE_TARGET:-image}
      args: {RING_IMAGE_TARGET: "${RING_IMAGE_TARGET:-image}"}
    command: [coordinator, --name=east, --region=us-east-1, "--coordinators=east:7000", --replicas=1, --partitions=1]
    volumes: ["east:/var/lib/ringleader"]
    networks: [east, between]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000"
  east-node:
    <<: *program
    command: [node, --name=east-node, "--coordinators=east:7000"]
    volumes: ["east:/var/lib/ringleader"]
    networks: [east]

  west:
    <<: *program
    command: [coordinator, --name=west, --region=eu-west-1, "--coordinators=west:7000", --replicas=1, --partitions=1]
    volumes: ["west:/var/lib/ringleader"]
    networks: [west, between]
    ports:
      - "127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000"
      - "127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000"
  west-node:
    <<: *program
    command: [node, --name=west-node, "--coordinators=west:7000"]
    volumes: ["west:/var/lib/ringleader"]
    networks: [west]

networks:
  east: {internal: true}
  west: {internal: true}
  between: {}

volumes:
  east: {}
  west: {}

# docker-compose.yml, as if ../.env had RING_COMPOSE_SECURE=true.
# docker/derive-files writes this file. Read and edit ../compose.yaml.
services:
  setup: {image: '${RING_IMAGE:-ringleader:serving}', pull_policy: never, user: root, network_mode: none, healthcheck: &id009 {
      disable: true}, extends: {file: switches.yml, service: setup}, build: {context: .., dockerfile: deploy/docker/Dockerfile,
      target: '${RING_IMAGE_TARGET:-image}', args: {RING_IMAGE_TARGET: '${RING_IMAGE_TARGET:-image}', SERVED_IMAGE: '${RING_IMAGE:-ringleader:serving}'}},
    entrypoint: [bash, /checkout/deploy/docker/setup], environment: ['PROJECT=${COMPOSE_PROJECT_NAME:-ringleader}',
      RING_IMAGE, RING_IMAGE_TARGET, RING_COMPOSE_NEW, RING_COMPOSE_USER, RING_COMPOSE_SECURE=true, RING_COMPOSE_HOSTS,
      RING_COMPOSE_PARTITIONS, RING_COMPOSE_REDIS_CLUSTER, RING_COMPOSE_GRPC_0, RING_COMPOSE_GRPC_1, RING_COMPOSE_GRPC_2,
      RING_COMPOSE_DYNAMODB_0, RING_COMPOSE_REDIS_0, RING_COMPOSE_COORDINATOR_3, RING_COMPOSE_COORDINATOR_4, RING_COMPOSE_NODE_3,
      RING_COMPOSE_NODE_4, RING_COMPOSE_NODE_5, RING_COMPOSE_NODE_6, RING_COMPOSE_NODE_7, RING_COMPOSE_NODE_8, RING_COMPOSE_LACKS_SETTINGS],
    volumes: ['../:/checkout:ro', 'setup:/run/setup', 'nodes:/data/nodes:ro', 'coordinator-0:/data/coordinator-0:ro',
      'coordinator-1:/data/coordinator-1:ro', 'coordinator-2:/data/coordinator-2:ro', 'coordinator-3:/data/coordinator-3:ro',
      'coordinator-4:/data/coordinator-4:ro', 'master-keys:/secrets', 'authority:/secrets/authority', 'coordinator-secrets:/secrets/coordinator',
      'node-secrets:/secrets/node', 'gateway-secrets:/secrets/gateway', 'client-secrets:/secrets/client', 'example-secrets:/example']}
  coordinator-0: {pull_policy: never, restart: unless-stopped, logging: &id001 {driver: json-file, options: {max-size: 20m,
        max-file: '5'}}, image: '${RING_IMAGE:-ringleader:serving}', entrypoint: &id002 [sh, -c, 'trap exit TERM;
        [ -e /run/setup/start ] || echo "waiting for the service setup"; until [ -e /run/setup/start ]; do sleep
        1; done; exec sh /run/setup/start "$$0" "$$@"', entrypoint], user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s,
    networks: &id003 {cluster: {aliases: [coordinator]}, door: {}}, command: &id004 [coordinator, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000',
      --replicas=3, --backup-location=/backups, '--redis-listen=0.0.0.0:6379'], extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_0:-on}'},
    environment: {RING_NAME: coordinator-0, RING_ID: '0'}, volumes: ['coordinator-0:/var/lib/ringleader', 'setup:/run/setup:ro',
      'coordinator-secrets:/run/ringleader/role:ro', 'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro'],
    ports: ['127.0.0.1:${RING_COMPOSE_ADMIN_0:-9000}:9000']}
  coordinator-1: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id003, command: *id004,
    extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_1:-on}'}, environment: {RING_NAME: coordinator-1,
      RING_ID: '1'}, volumes: ['coordinator-1:/var/lib/ringleader', 'setup:/run/setup:ro', 'coordinator-secrets:/run/ringleader/role:ro',
      'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro'], ports: ['127.0.0.1:${RING_COMPOSE_GRPC_1:-7001}:7000',
      '127.0.0.1:${RING_COMPOSE_DYNAMODB_1:-8001}:8000', '127.0.0.1:${RING_COMPOSE_REDIS_1:-6380}:6379', '127.0.0.1:${RING_COMPOSE_ADMIN_1:-9001}:9000']}
  coordinator-2: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id003, command: *id004,
    extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_2:-on}'}, environment: {RING_NAME: coordinator-2,
      RING_ID: '2'}, volumes: ['coordinator-2:/var/lib/ringleader', 'setup:/run/setup:ro', 'coordinator-secrets:/run/ringleader/role:ro',
      'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro'], ports: ['127.0.0.1:${RING_COMPOSE_GRPC_2:-7002}:7000',
      '127.0.0.1:${RING_COMPOSE_DYNAMODB_2:-8002}:8000', '127.0.0.1:${RING_COMPOSE_REDIS_2:-6381}:6379', '127.0.0.1:${RING_COMPOSE_ADMIN_2:-9002}:9000']}
  node-0: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: &id005 [cluster],
    command: &id006 [node, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000', --drain-s=20],
    volumes: &id007 ['nodes:/var/lib/ringleader', 'setup:/run/setup:ro', 'node-secrets:/run/ringleader/role:ro',
      'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml,
      service: 'node-${RING_COMPOSE_NODE_0:-on}'}, environment: {RING_NODE_DIRECTORY: node-0, RING_ADVERTISE: 'node-0:7100'}}
  node-1: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_1:-on}'}, environment: {RING_NODE_DIRECTORY: node-1,
      RING_ADVERTISE: 'node-1:7101'}}
  node-2: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_2:-on}'}, environment: {RING_NODE_DIRECTORY: node-2,
      RING_ADVERTISE: 'node-2:7102'}}
  gateway: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: [
      gateway, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000', '--redis-listen=0.0.0.0:6379'],
    scale: '${RING_COMPOSE_GATEWAYS:-2}', volumes: ['setup:/run/setup:ro', 'gateway-secrets:/run/ringleader/role:ro']}
  balancer: {pull_policy: never, restart: unless-stopped, logging: *id001, image: ringleader-balancer, build: {
      context: ./haproxy}, user: root, volumes: ['./haproxy:/etc/haproxy:ro'], environment: {APPLICATION_HOST: host.docker.internal},
    extra_hosts: &id008 ['host.docker.internal:${RING_COMPOSE_HOST_ADDRESS:-host-gateway}'], networks: [cluster,
      door], ports: ['127.0.0.1:${RING_COMPOSE_GRPC_0:-7000}:7000', '127.0.0.1:${RING_COMPOSE_DYNAMODB_0:-8000}:8000',
      '127.0.0.1:${RING_COMPOSE_DYNAMODB:-8200}:8200', '127.0.0.1:${RING_COMPOSE_REDIS:-6479}:6479', '127.0.0.1:${RING_COMPOSE_REDIS_0:-}:6379']}
  prometheus: {pull_policy: never, restart: unless-stopped, logging: *id001, extends: {file: switches.yml, service: prometheus},
    image: ringleader-prometheus, build: {context: ./docker, dockerfile: prometheus.Dockerfile, args: {PROMETHEUS_IMAGE: '${PROMETHEUS_IMAGE:-packaged}'}},
    entrypoint: [sh, -c, 'trap exit TERM; [ -e /run/setup/start ] || echo "waiting for the service setup"; until
        [ -e /run/setup/start ]; do sleep 1; done; exec sh /run/setup/start "$$0" "$$@"', prometheus], command: [
      --storage.tsdb.path=/prometheus, --storage.tsdb.retention.time=15d, --query.lookback-delta=30s], volumes: [
      './prometheus:/etc/ringleader:ro', 'setup:/run/setup:ro', 'client-secrets:/run/ringleader/role:ro'], extra_hosts: *id008,
    networks: [cluster, door], ports: ['127.0.0.1:${RING_COMPOSE_PROMETHEUS:-9090}:9090']}
  servers-match-checkout: {image: '${RING_IMAGE:-ringleader:serving}', pull_policy: never, user: root, network_mode: none,
    healthcheck: *id009, entrypoint: [sh, -c, '! grep -s . /run/setup/outdated'], volumes: ['setup:/run/setup:ro'],
    depends_on: {setup: &id010 {condition: service_completed_successfully}}}
  build-guard: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    user: root, network_mode: none, healthcheck: *id009, entrypoint: [bash, /deploy/docker/build-guard, mark, '${RING_IMAGE:-ringleader:serving}'],
    volumes: ['./:/deploy']}
  ready: {pull_policy: never, restart: unless-stopped, logging: *id001, image: ringleader-balancer, entrypoint: [
      sleep, infinity], stop_signal: SIGKILL, environment: {BALANCER: balancer}, networks: [cluster], depends_on: {
      servers-match-checkout: *id010, gateway: &id011 {condition: service_started}, balancer: *id011}}
  coordinator-3: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id003, command: *id004,
    extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_3:-spare}'}, environment: {RING_NAME: coordinator-3,
      RING_ADVERTISE: 'coordinator-3:7000', RING_JOIN: 'true'}, volumes: ['coordinator-3:/var/lib/ringleader', 'setup:/run/setup:ro',
      'coordinator-secrets:/run/ringleader/role:ro', 'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro']}
  coordinator-4: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id003, command: *id004,
    extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_4:-spare}'}, environment: {RING_NAME: coordinator-4,
      RING_ADVERTISE: 'coordinator-4:7000', RING_JOIN: 'true'}, volumes: ['coordinator-4:/var/lib/ringleader', 'setup:/run/setup:ro',
      'coordinator-secrets:/run/ringleader/role:ro', 'client-secrets:/run/ringleader/client:ro', 'master-keys:/run/ringleader/master:ro']}
  node-3: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_3:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-3, RING_ADVERTISE: 'node-3:7103'}}
  node-4: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_4:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-4, RING_ADVERTISE: 'node-4:7104'}}
  node-5: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_5:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-5, RING_ADVERTISE: 'node-5:7105'}}
  node-6: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_6:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-6, RING_ADVERTISE: 'node-6:7106'}}
  node-7: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_7:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-7, RING_ADVERTISE: 'node-7:7107'}}
  node-8: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: *id005, command: *id006,
    volumes: *id007, extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_8:-spare}'}, environment: {
      RING_NODE_DIRECTORY: node-8, RING_ADVERTISE: 'node-8:7108'}}
networks: {cluster: {internal: true}, door: {}}
volumes: {coordinator-0: {}, coordinator-1: {}, coordinator-2: {}, coordinator-3: {}, coordinator-4: {}, nodes: {},
  prometheus: {}, setup: {}, authority: {}, master-keys: {}, coordinator-secrets: {}, node-secrets: {}, gateway-secrets: {},
  client-secrets: {}, example-secrets: {}}

# The cluster for an application's `include` (docs/operations/compose.md).
# docker/derive-files writes this file. Read and edit ../compose.yaml.
services:
  ringleader-setup: {image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}', pull_policy: never, user: root,
    network_mode: none, healthcheck: &id005 {disable: true}, extends: {file: switches.yml, service: setup}, entrypoint: [
      bash, /checkout/deploy/docker/setup], environment: ['PROJECT=${COMPOSE_PROJECT_NAME:-ringleader}', RING_IMAGE,
      RING_IMAGE_TARGET, RING_COMPOSE_NEW, RING_COMPOSE_USER, RING_COMPOSE_SECURE, RING_COMPOSE_HOSTS, RING_COMPOSE_PARTITIONS,
      RING_COMPOSE_REDIS_CLUSTER, RING_COMPOSE_GRPC_0, RING_COMPOSE_GRPC_1, RING_COMPOSE_GRPC_2, RING_COMPOSE_DYNAMODB_0,
      RING_COMPOSE_REDIS_0, RING_COMPOSE_COORDINATOR_3, RING_COMPOSE_COORDINATOR_4, RING_COMPOSE_NODE_3, RING_COMPOSE_NODE_4,
      RING_COMPOSE_NODE_5, RING_COMPOSE_NODE_6, RING_COMPOSE_NODE_7, RING_COMPOSE_NODE_8], volumes: ['../:/checkout:ro',
      'ringleader-setup:/run/setup', 'ringleader-nodes:/data/nodes:ro', 'ringleader-coordinator-0:/data/coordinator-0:ro',
      'ringleader-coordinator-1:/data/coordinator-1:ro', 'ringleader-coordinator-2:/data/coordinator-2:ro', 'ringleader-coordinator-3:/data/coordinator-3:ro',
      'ringleader-coordinator-4:/data/coordinator-4:ro', 'ringleader-master-keys:/secrets', 'ringleader-authority:/secrets/authority',
      'ringleader-coordinator-secrets:/secrets/coordinator', 'ringleader-node-secrets:/secrets/node', 'ringleader-gateway-secrets:/secrets/gateway',
      'ringleader-client-secrets:/secrets/client', 'ringleader-example-secrets:/example']}
  ringleader-coordinator-0: {pull_policy: never, restart: unless-stopped, logging: &id001 {driver: json-file, options: {
        max-size: 20m, max-file: '5'}}, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}', entrypoint: &id002 [
      sh, -c, 'trap exit TERM; [ -e /run/setup/start ] || echo "waiting for the service setup"; until [ -e /run/setup/start
        ]; do sleep 1; done; exec sh /run/setup/start "$$0" "$$@"', entrypoint], user: '${RING_COMPOSE_USER:-7000:7000}',
    stop_grace_period: 30s, networks: {ringleader-cluster: {aliases: [coordinator-0, ringleader-coordinator]}, ringleader-door: {}},
    command: &id003 [coordinator, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000', --replicas=3,
      --backup-location=/backups, '--redis-listen=0.0.0.0:6379'], extends: {file: switches.yml, service: 'coordinator-${RING_COMPOSE_COORDINATOR_0:-on}'},
    environment: {RING_NAME: coordinator-0, RING_ID: '0'}, volumes: ['ringleader-coordinator-0:/var/lib/ringleader',
      'ringleader-setup:/run/setup:ro', 'ringleader-coordinator-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro']}
  ringleader-coordinator-1: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [coordinator-1, ringleader-coordinator]}, ringleader-door: {}}, command: *id003, extends: {file: switches.yml,
      service: 'coordinator-${RING_COMPOSE_COORDINATOR_1:-on}'}, environment: {RING_NAME: coordinator-1, RING_ID: '1'},
    volumes: ['ringleader-coordinator-1:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro', 'ringleader-coordinator-secrets:/run/ringleader/role:ro',
      'ringleader-client-secrets:/run/ringleader/client:ro', 'ringleader-master-keys:/run/ringleader/master:ro']}
  ringleader-coordinator-2: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [coordinator-2, ringleader-coordinator]}, ringleader-door: {}}, command: *id003, extends: {file: switches.yml,
      service: 'coordinator-${RING_COMPOSE_COORDINATOR_2:-on}'}, environment: {RING_NAME: coordinator-2, RING_ID: '2'},
    volumes: ['ringleader-coordinator-2:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro', 'ringleader-coordinator-secrets:/run/ringleader/role:ro',
      'ringleader-client-secrets:/run/ringleader/client:ro', 'ringleader-master-keys:/run/ringleader/master:ro']}
  ringleader-node-0: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-0]}}, command: &id004 [node, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000',
      --drain-s=20], volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro', 'ringleader-node-secrets:/run/ringleader/role:ro',
      'ringleader-client-secrets:/run/ringleader/client:ro', 'ringleader-master-keys:/run/ringleader/master:ro'],
    extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_0:-on}'}, environment: {RING_NODE_DIRECTORY: node-0,
      RING_ADVERTISE: 'node-0:7100'}}
  ringleader-node-1: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-1]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_1:-on}'},
    environment: {RING_NODE_DIRECTORY: node-1, RING_ADVERTISE: 'node-1:7101'}}
  ringleader-node-2: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-2]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_2:-on}'},
    environment: {RING_NODE_DIRECTORY: node-2, RING_ADVERTISE: 'node-2:7102'}}
  ringleader-gateway: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [gateway]}}, command: [gateway, '--coordinators=coordinator-0:7000,coordinator-1:7000,coordinator-2:7000',
      '--redis-listen=0.0.0.0:6379'], scale: '${RING_COMPOSE_GATEWAYS:-2}', volumes: ['ringleader-setup:/run/setup:ro',
      'ringleader-gateway-secrets:/run/ringleader/role:ro']}
  ringleader-balancer: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${COMPOSE_PROJECT_NAME}-ringleader-balancer',
    build: {context: ./haproxy}, user: root, volumes: ['./haproxy:/etc/haproxy:ro'], environment: {PREFIX: ringleader-},
    networks: {ringleader-cluster: {aliases: [balancer]}, ringleader-door: {}, default: {aliases: [ringleader]}}}
  ringleader-servers-match-checkout: {image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}', pull_policy: never,
    user: root, network_mode: none, healthcheck: *id005, entrypoint: [sh, -c, '! grep -s . /run/setup/outdated'],
    volumes: ['ringleader-setup:/run/setup:ro'], depends_on: {ringleader-setup: &id006 {condition: service_completed_successfully}}}
  ringleader-ready: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${COMPOSE_PROJECT_NAME}-ringleader-balancer',
    entrypoint: [sleep, infinity], stop_signal: SIGKILL, environment: {BALANCER: balancer}, networks: {ringleader-cluster: {
        aliases: [ready]}}, depends_on: {ringleader-servers-match-checkout: *id006, ringleader-gateway: &id007 {
        condition: service_started}, ringleader-balancer: *id007, ringleader-coordinator-0: {condition: service_started,
        required: false}, ringleader-coordinator-1: {condition: service_started, required: false}, ringleader-coordinator-2: {
        condition: service_started, required: false}, ringleader-node-0: {condition: service_started, required: false},
      ringleader-node-1: {condition: service_started, required: false}, ringleader-node-2: {condition: service_started,
        required: false}, ringleader-coordinator-3: {condition: service_started, required: false}, ringleader-coordinator-4: {
        condition: service_started, required: false}, ringleader-node-3: {condition: service_started, required: false},
      ringleader-node-4: {condition: service_started, required: false}, ringleader-node-5: {condition: service_started,
        required: false}, ringleader-node-6: {condition: service_started, required: false}, ringleader-node-7: {
        condition: service_started, required: false}, ringleader-node-8: {condition: service_started, required: false}}}
  ringleader-coordinator-3: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [coordinator-3, ringleader-coordinator]}, ringleader-door: {}}, command: *id003, extends: {file: switches.yml,
      service: 'coordinator-${RING_COMPOSE_COORDINATOR_3:-spare}'}, environment: {RING_NAME: coordinator-3, RING_ADVERTISE: 'coordinator-3:7000',
      RING_JOIN: 'true'}, volumes: ['ringleader-coordinator-3:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-coordinator-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro']}
  ringleader-coordinator-4: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [coordinator-4, ringleader-coordinator]}, ringleader-door: {}}, command: *id003, extends: {file: switches.yml,
      service: 'coordinator-${RING_COMPOSE_COORDINATOR_4:-spare}'}, environment: {RING_NAME: coordinator-4, RING_ADVERTISE: 'coordinator-4:7000',
      RING_JOIN: 'true'}, volumes: ['ringleader-coordinator-4:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-coordinator-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro']}
  ringleader-node-3: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-3]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_3:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-3, RING_ADVERTISE: 'node-3:7103'}}
  ringleader-node-4: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-4]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_4:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-4, RING_ADVERTISE: 'node-4:7104'}}
  ringleader-node-5: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-5]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_5:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-5, RING_ADVERTISE: 'node-5:7105'}}
  ringleader-node-6: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-6]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_6:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-6, RING_ADVERTISE: 'node-6:7106'}}
  ringleader-node-7: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-7]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_7:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-7, RING_ADVERTISE: 'node-7:7107'}}
  ringleader-node-8: {pull_policy: never, restart: unless-stopped, logging: *id001, image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}',
    entrypoint: *id002, user: '${RING_COMPOSE_USER:-7000:7000}', stop_grace_period: 30s, networks: {ringleader-cluster: {
        aliases: [node-8]}}, command: *id004, volumes: ['ringleader-nodes:/var/lib/ringleader', 'ringleader-setup:/run/setup:ro',
      'ringleader-node-secrets:/run/ringleader/role:ro', 'ringleader-client-secrets:/run/ringleader/client:ro',
      'ringleader-master-keys:/run/ringleader/master:ro'], extends: {file: switches.yml, service: 'node-${RING_COMPOSE_NODE_8:-spare}'},
    environment: {RING_NODE_DIRECTORY: node-8, RING_ADVERTISE: 'node-8:7108'}}
  ringleader-image: {image: '${RING_IMAGE:-${COMPOSE_PROJECT_NAME}-ringleader:serving}', build: {context: .., dockerfile: deploy/docker/Dockerfile,
      target: '${RING_IMAGE_TARGET:-image}', args: {RING_IMAGE_TARGET: '${RING_IMAGE_TARGET:-image}'}}, profiles: [
      ringleader-image], command: ['true']}
networks: {ringleader-cluster: {internal: true}, ringleader-door: {}}
volumes: {ringleader-coordinator-0: {}, ringleader-coordinator-1: {}, ringleader-coordinator-2: {}, ringleader-coordinator-3: {},
  ringleader-coordinator-4: {}, ringleader-nodes: {}, ringleader-setup: {}, ringleader-authority: {}, ringleader-master-keys: {},
  ringleader-coordinator-secrets: {}, ringleader-node-secrets: {}, ringleader-gateway-secrets: {}, ringleader-client-secrets: {},
  ringleader-example-secrets: {}}

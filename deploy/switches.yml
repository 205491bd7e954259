# The parts of ../compose.yaml that .env selects. Its folders are here too, because they are relative to deploy/.
#   on      The server runs.
#   off     `up` removes its container.
#   spare   It starts only when a command names it or its profile.
services:
  # These two are folders of this machine, so that `down --volumes` keeps the backups and their keys.
  setup:
    volumes:
      - &backups ${RING_COMPOSE_BACKUPS:-./backups}:/backups:${RING_COMPOSE_BACKUPS_MOUNT:-rw}
      - ${RING_COMPOSE_CLIENT_FOLDER:-./secure}:/host
  prometheus: {volumes: ["${RING_COMPOSE_PROMETHEUS_DATA:-prometheus}:/prometheus"]}

  coordinator-on: {volumes: [*backups]}
  coordinator-off: {scale: 0}
  coordinator-spare: {volumes: [*backups], profiles: [more]}
  node-on: {}
  node-off: {scale: 0}
  node-spare: {profiles: [more]}

  chat-on-image: {}
  chat-on-prebuilt: {}
  chat-off-image: {profiles: [example]}
  chat-off-prebuilt: {profiles: [example]}
  chat-default-image: {}
  chat-default-prebuilt: {profiles: [example]}  # The prebuilt programs do not include the example.

# The C++ chat service and its load, for compose.yaml. The context is the repository's root.

FROM debian:bookworm AS runtime
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      libgrpc++1.51 libprotobuf32 libsimdjson14 libspdlog1.10 libprometheus-cpp-pull1.0 libcpp-httplib0.11 curl \
 && rm -rf /var/lib/apt/lists/*
COPY examples/load /usr/local/bin/
USER nobody
ENV CHAT_LISTEN=0.0.0.0:8080 CHAT_METRICS=0.0.0.0:9464
# A secured compose cluster provides the certificates and a key in this folder.
CMD ["sh", "-c", "if [ -e /run/ringleader/example.env ]; then . /run/ringleader/example.env; fi; exec chat"]

# As in deploy/docker/Dockerfile, this stage must succeed without the program unless the argument says otherwise.
FROM runtime AS prebuilt
COPY examples/load buil[d]/examples/chat /usr/local/bin/
ARG RING_IMAGE_TARGET
RUN [ "$RING_IMAGE_TARGET" != prebuilt ] \
 || { ldd /usr/local/bin/chat >/tmp/needs 2>&1 && ! grep 'not found' /tmp/needs; } \
 || { echo "build/examples/chat is missing, or was not built on Debian 12. Build it as the README shows, or unset" \
           "RING_IMAGE_TARGET to compile it." >&2; exit 1; }

# The mark of a running cluster (deploy/docker/build-guard) must not make Docker compile again.
FROM debian:bookworm AS sources
COPY . /src
RUN rm -f /src/deploy/docker/serving-*

FROM debian:bookworm AS build
COPY deploy/install-packages /src/deploy/install-packages
# Docker shares the first of these layers with the servers' build.
RUN bash /src/deploy/install-packages build
RUN bash /src/deploy/install-packages examples
COPY --from=sources /src /src
# Compose builds the servers at the same time, with as many compilers as the memory holds.
ENV CMAKE_BUILD_PARALLEL_LEVEL=1
RUN cmake -S /src --preset quick >/dev/null \
 && bash /src/deploy/build ringleader_client \
 && cmake --install /src/build/client --component client \
 && cmake -G Ninja -S /src/examples/cpp -B /chat \
 && cmake --build /chat

FROM runtime AS image
COPY --from=build /chat/chat /usr/local/bin/

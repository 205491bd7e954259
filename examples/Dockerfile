# The C++ chat service and its load, for the profile `example` of compose.yaml. The context is the repository's root.

FROM debian:bookworm AS runtime
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      libgrpc++1.51 libprotobuf32 libsimdjson14 libspdlog1.10 libprometheus-cpp-pull1.0 libcpp-httplib0.11 curl \
 && rm -rf /var/lib/apt/lists/*
COPY examples/load /usr/local/bin/
USER nobody
ENV CHAT_LISTEN=0.0.0.0:8080 CHAT_METRICS=0.0.0.0:9464
CMD ["chat"]

# As in deploy/docker/Dockerfile, this stage must succeed without the program.
FROM runtime AS prebuilt
COPY examples/load buil[d]/examples/chat /usr/local/bin/

FROM debian:bookworm AS build
COPY deploy/install-packages /src/deploy/install-packages
RUN /src/deploy/install-packages examples
COPY . /src
RUN cmake -S /src --preset quick \
 && cmake --build /src/build --target ringleader_client \
 && cmake --install /src/build/client --component client \
 && cmake -G Ninja -S /src/examples/cpp -B /chat \
 && cmake --build /chat

FROM runtime AS image
COPY --from=build /chat/chat /usr/local/bin/

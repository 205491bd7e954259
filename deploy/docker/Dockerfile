# One image for all of Ringleader's programs; the command says which one runs (deploy/docker/entrypoint).
#
#   docker build -f deploy/docker/Dockerfile -t ringleader .                     compiles everything
#   docker build -f deploy/docker/Dockerfile -t ringleader --target prebuilt .   takes build/bin/

FROM debian:bookworm AS runtime
# LevelDB is linked statically, so only its licence is taken from its package.
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      libgrpc++1.51 libprotobuf32 libabsl20220623 libsnappy1v5 libsimdjson14 libssl3 libspdlog1.10 \
      libprometheus-cpp-core1.0 libprometheus-cpp-pull1.0 libtcmalloc-minimal4 libcurl4 libseccomp2 \
      libyaml-cpp0.7 ca-certificates \
 && apt-get download -q libleveldb1d \
 && install -d /usr/share/doc/ringleader \
 && dpkg-deb --fsys-tarfile libleveldb1d_*.deb \
      | tar -xO ./usr/share/doc/libleveldb1d/copyright > /usr/share/doc/ringleader/LICENSE.leveldb \
 && rm -rf libleveldb1d_*.deb /var/lib/apt/lists/*
RUN useradd --system --user-group --uid 7000 --home-dir /var/lib/ringleader --shell /usr/sbin/nologin ringleader \
 && install -d -o ringleader -g ringleader -m 0750 /var/lib/ringleader
COPY deploy/docker/entrypoint /usr/local/bin/entrypoint
COPY deploy/docker/healthcheck deploy/docker/create-secrets deploy/print-root-env /usr/local/bin/
USER ringleader
WORKDIR /var/lib/ringleader
VOLUME /var/lib/ringleader
# Redis. Coordinator and gateway: gRPC, DynamoDB, admin HTTP. Node: gRPC, admin HTTP.
EXPOSE 6379 7000 8000 9000 7200 8200 9200 7100 9100
HEALTHCHECK --interval=5s --timeout=3s --start-period=30s --retries=6 CMD ["healthcheck"]
ENTRYPOINT ["entrypoint"]

# Docker's legacy builder runs every stage before the target. This one therefore precedes the compiling stage, and must
# succeed without build/bin: a pattern may match nothing if another source exists.
FROM runtime AS prebuilt
COPY deploy/docker/entrypoint buil[d]/bin/ring-node buil[d]/bin/ring-coordinator buil[d]/bin/ring-gateway \
     buil[d]/bin/ringleader buil[d]/bin/ringctl /usr/local/bin/

FROM debian:bookworm AS build
COPY deploy/install-packages /src/deploy/install-packages
RUN /src/deploy/install-packages build && apt-get install -y -q --no-install-recommends binutils
COPY . /src
RUN cmake -S /src --preset release \
 && cmake --build /src/build --target ring-node ring-coordinator ring-gateway ringleader ringctl \
 && cd /src/build/bin && strip --strip-debug ring-node ring-coordinator ring-gateway ringleader ringctl

FROM runtime AS image
COPY --from=build /src/build/bin/ring-node /src/build/bin/ring-coordinator /src/build/bin/ring-gateway \
     /src/build/bin/ringleader /src/build/bin/ringctl /usr/local/bin/

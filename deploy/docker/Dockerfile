# One image for all of Ringleader's programs; the command says which one runs (deploy/docker/entrypoint).
#
#   docker build -f deploy/docker/Dockerfile -t ringleader .                     compiles everything
#   docker build -f deploy/docker/Dockerfile -t ringleader --target prebuilt .   takes dist/ or build/bin/

FROM debian:bookworm AS runtime
# LevelDB is linked statically, so only its licence is taken from its package.
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      libgrpc++1.51 libprotobuf32 libabsl20220623 libsnappy1v5 libsimdjson14 libssl3 libspdlog1.10 \
      libprometheus-cpp-core1.0 libprometheus-cpp-pull1.0 libtcmalloc-minimal4 libcurl4 libseccomp2 \
      libyaml-cpp0.7 libdeflate0 ca-certificates \
 && apt-get download -q libleveldb1d \
 && install -d /usr/share/doc/ringleader \
 && dpkg-deb --fsys-tarfile libleveldb1d_*.deb \
      | tar -xO ./usr/share/doc/libleveldb1d/copyright > /usr/share/doc/ringleader/LICENSE.leveldb \
 && rm -rf libleveldb1d_*.deb /var/lib/apt/lists/*
# Any user may create its data here, because OpenShift and others choose the user id.
RUN useradd --system --user-group --uid 7000 --home-dir /var/lib/ringleader --shell /usr/sbin/nologin ringleader \
 && install -d -o ringleader -g ringleader -m 1777 /var/lib/ringleader \
 && for name in ring-node ring-coordinator ring-gateway ringleader; do \
      ln -s "/opt/ringleader/bin/$name" /usr/local/bin/; \
    done
COPY deploy/docker/entrypoint deploy/docker/healthcheck deploy/docker/ringctl deploy/print-root-env /usr/local/bin/
RUN chmod 0755 /usr/local/bin/entrypoint /usr/local/bin/healthcheck /usr/local/bin/ringctl /usr/local/bin/print-root-env
USER 7000
WORKDIR /var/lib/ringleader
VOLUME /var/lib/ringleader
# Redis. Coordinator and gateway: gRPC, DynamoDB, admin HTTP. Node: gRPC, admin HTTP.
EXPOSE 6379 7000 8000 9000 7200 8200 9200 7100 9100
HEALTHCHECK --interval=5s --timeout=10s --start-period=30s --retries=3 CMD ["healthcheck"]
ENTRYPOINT ["entrypoint"]

# The files of build-guard leave the sources here, so that they do not make Docker compile again. Any other change does,
# and so counts among the inputs of a compiled image.
FROM runtime AS sources
USER root
COPY . /src
ARG RING_IMAGE_TARGET
RUN mkdir /serving && find /src/deploy/docker -name 'serving-*' -exec mv {} /serving ';' \
 && bash /src/deploy/docker/checksums > /opt/checksums && cp /opt/checksums /opt/inputs \
 && if [ "$RING_IMAGE_TARGET" != prebuilt ]; then \
      find /src -type f -print0 | sort -z | xargs -0 cksum | cksum >> /opt/inputs; \
    fi

# The stamp changes whenever the result is another image: when the inputs change, and when Docker has lost its cache.
FROM runtime AS stamped
USER root
COPY --from=sources /opt/inputs /opt/
RUN cat /proc/sys/kernel/random/uuid > /opt/stamp

FROM sources AS checked
COPY --from=stamped /opt/stamp /opt/
ARG SERVED_IMAGE
RUN bash /src/deploy/docker/build-guard check "$SERVED_IMAGE"

# Docker's legacy builder runs every stage before the target. These two therefore precede the compiling stage, and must
# succeed without any programs unless the argument says otherwise. A pattern may match nothing if another source exists.
FROM runtime AS given
USER root
COPY deploy/docker/take-programs dis[t]/ringleader-*-linux-*.tar.gz buil[d]/bin/ring-node buil[d]/bin/ring-coordinator \
     buil[d]/bin/ring-gateway buil[d]/bin/ringleader buil[d]/bin/ringctl /given/
ARG RING_IMAGE_TARGET
RUN bash /given/take-programs

FROM runtime AS prebuilt
COPY --from=given /opt/ringleader /opt/ringleader
COPY --from=checked /opt/checksums /opt/stamp /opt/

FROM debian:bookworm AS build
COPY deploy/install-packages /src/deploy/install-packages
RUN bash /src/deploy/install-packages build
COPY --from=checked /src /src
RUN programs="ring-node ring-coordinator ring-gateway ringleader ringctl" \
 && rm -rf /src/build \
 && cmake -S /src --preset release >/dev/null \
 && bash /src/deploy/build $programs \
 && install -d /opt/ringleader/bin \
 && for name in $programs; do strip --strip-debug -o "/opt/ringleader/bin/$name" "/src/build/bin/$name"; done

FROM runtime AS image
COPY --from=build /opt/ringleader /opt/ringleader
COPY --from=checked /opt/checksums /opt/stamp /opt/

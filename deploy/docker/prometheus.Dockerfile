# Prometheus from Debian's package, which needs no registry, or else from the image that PROMETHEUS_IMAGE names. The
# result has a name of its own, so building never overwrites that image.
ARG PROMETHEUS_IMAGE=packaged

FROM debian:trixie AS packaged
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends prometheus \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o prometheus -g prometheus /prometheus
# On three hosts, it runs as the owner of the secrets.
RUN chmod 1777 /prometheus
# While deploy/upgrade has left its notice on one of three hosts, this build fails with it, and so does `up`. A pattern
# may match nothing if another source exists.
COPY prometheus.Dockerfile unfinished-upgrad[e] /opt/
RUN ! cat /opt/unfinished-upgrade 2>/dev/null
USER prometheus
VOLUME /prometheus
EXPOSE 9090

FROM ${PROMETHEUS_IMAGE}
ENTRYPOINT ["prometheus"]
CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]

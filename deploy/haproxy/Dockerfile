# HAProxy from Debian's package, which needs no registry. The compose files mount this folder at /etc/haproxy, so that
# a change of the configuration needs only a reload.
FROM debian:trixie
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends haproxy \
 && rm -rf /var/lib/apt/lists/*
# While deploy/upgrade has left its notice, this build fails with it, and so does `up`.
COPY healthcheck unfinished-upgrad[e] /etc/haproxy/
RUN chmod 0644 /etc/haproxy/healthcheck && ! cat /etc/haproxy/unfinished-upgrade 2>/dev/null
USER haproxy
EXPOSE 7000 8000 8200 6379 6479
HEALTHCHECK --interval=5s --timeout=10s --start-period=5m CMD ["bash", "/etc/haproxy/healthcheck"]
ENTRYPOINT ["haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg", "-f", "/etc/haproxy/coordinators.cfg"]

# HAProxy from Debian's package, which needs no registry.
FROM debian:bookworm
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends haproxy \
 && rm -rf /var/lib/apt/lists/*
COPY haproxy.cfg coordinators.cfg /etc/haproxy/
RUN chmod 0644 /etc/haproxy/*.cfg
USER haproxy
EXPOSE 7000 8000 8200 6379 6479
ENTRYPOINT ["haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg", "-f", "/etc/haproxy/coordinators.cfg"]

# The image that replaces amazon/dynamodb-local in a compose file (docs/dynamodb-local.md).
#
#   docker build -f deploy/docker/local.Dockerfile -t ringleader-local deploy/docker
ARG BASE=ringleader
FROM $BASE
# The entry point changes to the owner of the data.
USER root
# Health checks for that image call curl, and use the syntax of bash in /bin/sh.
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends curl \
 && rm -rf /var/lib/apt/lists/* \
 && ln -sf bash /bin/sh \
 && useradd --create-home --user-group --uid 1000 dynamodblocal \
 && install -d -o dynamodblocal -g dynamodblocal /home/dynamodblocal /home/dynamodblocal/data
# Some compose files name `java` in an entry point of their own.
COPY local-entrypoint /usr/local/bin/java
WORKDIR /home/dynamodblocal
ENV RING_HEALTHY_WITH_400=true
ENTRYPOINT ["java"]

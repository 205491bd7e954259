# An application on the machine that runs compose. Prometheus reads every .yml file of this folder without a restart.
- targets: ["host.docker.internal:9464"]

# This alert always fires. Route it to a service that calls you when it stops, because a Prometheus that has died or has
# a full disk raises no alert of its own (docs/operations/monitoring.md).
groups:
  - name: ringleader-heartbeat
    rules:
      - alert: RingleaderHeartbeat
        expr: vector(1)
        labels: {severity: none}
        annotations:
          summary: "Prometheus evaluates the alerts"

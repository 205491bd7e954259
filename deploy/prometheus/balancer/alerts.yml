# All servers stay healthy without the compose cluster's HAProxy, so no other alert reports its loss.
groups:
  - name: ringleader-balancer
    rules:
      - alert: RingleaderBalancerDown
        expr: up{job="ringleader-balancer"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "HAProxy does not answer, so clients cannot reach the cluster through it"
          description: "Read `docker compose logs balancer`, and run `docker compose up -d`."
          runbook: docs/operations/compose.md#addresses

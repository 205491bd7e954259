{{- /* One budget covers the nodes of all zones, because any two nodes may hold replicas of one partition. */}}
{{- range $role := list "coordinator" "node" (include "ringleader.hasGateways" $ | empty | ternary "" "gateway") | compact }}
{{- $labels := include "ringleader.selector" (dict "root" $ "role" $role) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ringleader.name" $ }}-{{ $role }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}

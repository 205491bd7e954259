{{- range $role := list "coordinator" "gateway" }}
{{- if or (eq $role "coordinator") (include "ringleader.hasGateways" $) }}
{{- $labels := include "ringleader.selector" (dict "root" $ "role" $role) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringleader.name" $ }}{{ if eq $role "gateway" }}-gateway{{ end }}
  labels: {{- $labels | nindent 4 }}
  {{- with $.Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.service.type }}
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: dynamodb, port: 8000, targetPort: dynamodb}
    {{- /* Each coordinator has a gRPC port of its own, so only the gateways can share one. */}}
    {{- if eq $role "gateway" }}
    - {name: grpc, port: {{ add $.Values.grpcPortBase 99 }}, targetPort: grpc}
    {{- end }}
    {{- if $.Values.redis.enabled }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- end }}
{{- end }}
{{- end }}
{{- range $role, $adminPort := dict "coordinator" 9000 "node" 9100 }}
{{- $labels := include "ringleader.selector" (dict "root" $ "role" $role) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ringleader.name" $ }}-{{ $role }}
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  # Pods become ready only after they have reached each other by these names.
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: admin, port: {{ $adminPort }}, targetPort: admin}
{{- end }}

{{- if include "ringleader.hasGateways" . }}
{{- $own := .Values.gateway }}
{{- $name := print (include "ringleader.name" .) "-gateway" }}
{{- $role := dict "root" . "role" "gateway" }}
{{- $labels := include "ringleader.selector" $role }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  {{- if not $own.autoscaling.enabled }}
  replicas: {{ int $own.count }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (fromYaml $labels) ($own.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with $own.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "ringleader.podSettings" $role | nindent 6 }}
      {{- with $own.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
        {{- end }}
      containers:
        - name: gateway
          {{- include "ringleader.containerSettings" $role | nindent 10 }}
          command: [ring-gateway]
          args:
            {{- include "ringleader.commonArguments" $role | nindent 12 }}
            {{- /* No coordinator or node uses this port, so none of their peers stays connected to a gateway. */}}
            - --listen=0.0.0.0:{{ add .Values.grpcPortBase 99 }}
            - --admin-listen=0.0.0.0:9200
            - --dynamodb-listen=0.0.0.0:8000
            {{- if .Values.redis.enabled }}
            - --redis-listen=0.0.0.0:6379
            {{- end }}
          ports:
            - {name: admin, containerPort: 9200}
            - {name: dynamodb, containerPort: 8000}
            - {name: grpc, containerPort: {{ add .Values.grpcPortBase 99 }}}
            {{- if .Values.redis.enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
          env:
            {{- include "ringleader.variables" (dict "defaults" (include "ringleader.requestedCores" $own) "own" $own.env) | nindent 12 }}
          volumeMounts:
            - {name: temporary, mountPath: /tmp}
            {{- if .Values.security.enabled }}
            - {name: role, mountPath: /run/ringleader/role, readOnly: true}
            {{- end }}
            {{- with $own.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        {{- if .Values.security.enabled }}
        - name: role
          secret: {secretName: {{ quote .Values.security.gatewaySecret }}, defaultMode: 0440}
        {{- end }}
        {{- with $own.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: admin, port: 9200, targetPort: admin}
{{- with $own.autoscaling }}
{{- if .enabled }}
{{- if or (lt (int .min) 1) (gt (int .min) (int .max)) (lt (int .cpuPercent) 1) }}
{{- fail "gateway.autoscaling needs a min from 1 to max, and a positive cpuPercent" }}
{{- end }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ int .min }}
  maxReplicas: {{ int .max }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ int .cpuPercent }}}
{{- end }}
{{- end }}
{{- end }}

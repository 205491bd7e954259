{{/*
A StatefulSet of coordinators or nodes. Takes `root`, `role`, `name`, `zone` (may be empty), `adminPort`,
`firstPort`, `command` and `arguments`. The command is shell text that can use $ordinal and $port.

Each pod serves gRPC on a port of its own, firstPort plus its ordinal. gRPC resolves a name again only when connecting
fails. With one port for all pods, a peer would stay connected to the pod that took over the name's old IP address.
*/}}
{{- define "ringleader.statefulSet" -}}
{{- $all := .root.Values }}
{{- $own := get $all .role }}
{{- $isCoordinator := eq .role "coordinator" }}
{{- $backupClaim := and $isCoordinator $all.backup.existingClaim }}
{{- $checksStop := and (not $isCoordinator) (include "ringleader.checksStops" .root) }}
{{- $hasClientSecret := and (or $isCoordinator $checksStop) $all.security.enabled }}
{{- $readsIssuer := and $isCoordinator ($all.webIdentity | default dict).kubernetesIssuer }}
{{- $labels := include "ringleader.selector" . | fromYaml }}
{{- $nodeSelector := deepCopy $own.nodeSelector }}
{{- if .zone }}
{{- $_ := set $labels "ringleader/zone" .zone }}
{{- $_ := set $nodeSelector "topology.kubernetes.io/zone" .zone }}
{{- end }}
{{- if gt (len .name) 52 }}
{{- fail (printf "the StatefulSet name %s is longer than 52 characters: use a shorter release name" .name) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  serviceName: {{ include "ringleader.name" .root }}-{{ .role }}
  replicas: {{ int $own.count }}
  # No pod is ready without a quorum, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  # Covers the DNS caches of clients. Some releases of Kubernetes ignore it for parallel pods, so no quorum depends on it.
  minReadySeconds: 30
  updateStrategy:
    {{- /* The StatefulSets of the zones would roll at the same time, and partitions would lose their quorum. */}}
    type: {{ if .zone }}OnDelete{{ else }}RollingUpdate{{ end }}
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $labels ($own.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with $own.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "ringleader.podSettings" . | nindent 6 }}
      {{- with $nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $spreadsOverZones := and $isCoordinator $all.zones }}
      {{- if or $all.onePerMachine $spreadsOverZones }}
      affinity:
        {{- if $all.onePerMachine }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "ringleader.selector" . | nindent 18 }}
        {{- end }}
        {{- if $spreadsOverZones }}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: topology.kubernetes.io/zone, operator: In, values: {{ toJson $all.zones }}}
        {{- end }}
      {{- end }}
      {{- if $spreadsOverZones }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- toYaml $labels | nindent 14 }}
      {{- end }}
      containers:
        - name: {{ .role }}
          {{- include "ringleader.containerSettings" . | nindent 10 }}
          command:
            - bash
            - -c
            - |
              declare -i ordinal=${POD_NAME##*-}
              declare -i port={{ .firstPort }}+ordinal
              exec {{ .command }} --listen="0.0.0.0:$port" "$@"
            - {{ .role }}
          args:
            {{- include "ringleader.commonArguments" . | nindent 12 }}
            - --admin-listen=0.0.0.0:{{ .adminPort }}
            {{- toYaml .arguments | nindent 12 }}
          {{- $variables := print "- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}" (include "ringleader.requestedCores" $own) }}
          {{- /* The remaining variables are for ringctl in the container. */}}
          {{- $variables = printf "%s\n- {name: RING_COORDINATORS, value: %q}" $variables (include "ringleader.coordinators" .root) }}
          {{- if $hasClientSecret }}
          {{- $variables = print $variables "\n- {name: RING_CERTIFICATES, value: /run/ringleader/client}" }}
          {{- end }}
          env:
            {{- include "ringleader.variables" (dict "defaults" $variables "own" $own.env) | nindent 12 }}
          {{- if and $isCoordinator $all.backup.s3.credentialsSecret }}
          envFrom:
            - secretRef: {name: {{ quote $all.backup.s3.credentialsSecret }}}
          {{- end }}
          {{- if and $checksStop $all.security.enabled }}
          envFrom:
            - secretRef: {name: {{ quote $all.stopCheck.credentialsSecret }}}
          {{- end }}
          {{- if $checksStop }}
          # Disruption budgets do not apply to updates and deletions.
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - |
                    declare -i port={{ .firstPort }}+${POD_NAME##*-}
                    timeout {{ int $all.stopCheck.waitSeconds }} ringctl node stop-check --wait "$POD_NAME.{{ include "ringleader.domain" . }}:$port"
          {{- end }}
          ports:
            - {name: admin, containerPort: {{ .adminPort }}}
            {{- if $isCoordinator }}
            - {name: dynamodb, containerPort: 8000}
            {{- end }}
            {{- if and $isCoordinator $all.redis.enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
          # The start may take an hour, because the first start with master keys rewrites all data. A coordinator has
          # started only once it has a leader, so that a rolling update stops at one that cannot rejoin.
          startupProbe:
            httpGet: {path: {{ if $isCoordinator }}/readyz{{ else }}/healthz{{ end }}, port: admin}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          # Secrets are mounted without subPath, so that renewed certificates and new keys reach the process.
          volumeMounts:
            - {name: data, mountPath: /var/lib/ringleader}
            - {name: temporary, mountPath: /tmp}
            {{- if $all.security.enabled }}
            - {name: role, mountPath: /run/ringleader/role, readOnly: true}
            - {name: master-keys, mountPath: /run/ringleader/master, readOnly: true}
            {{- end }}
            {{- if $hasClientSecret }}
            - {name: client, mountPath: /run/ringleader/client, readOnly: true}
            {{- end }}
            {{- if $backupClaim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if $readsIssuer }}
            - {name: kubernetes, mountPath: /run/ringleader/kubernetes, readOnly: true}
            {{- end }}
            {{- with $own.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        {{- with $own.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $readsIssuer }}
        - name: kubernetes
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- if $all.security.enabled }}
        - name: role
          secret: {secretName: {{ get $all.security (print .role "Secret") | quote }}, defaultMode: 0440}
        - name: master-keys
          secret: {secretName: {{ quote $all.security.masterKeysSecret }}, defaultMode: 0440}
        {{- end }}
        {{- if $hasClientSecret }}
        - name: client
          secret: {secretName: {{ quote $all.security.clientSecret }}, defaultMode: 0440}
        {{- end }}
        {{- if $backupClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote $backupClaim }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $own.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $own.storage.size }}}
{{- end }}

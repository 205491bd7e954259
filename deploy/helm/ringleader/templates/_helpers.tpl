{{/* The prefix of all object names. */}}
{{- define "ringleader.name" -}}
{{- if contains "ringleader" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-ringleader{{ end }}
{{- end }}

{{/* The labels that select the pods of one role. Takes `root` and `role`. */}}
{{- define "ringleader.selector" -}}
app.kubernetes.io/name: ringleader
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/component: {{ .role }}
{{- end }}

{{/* The DNS name of a role's headless Service. Takes `root` and `role`. */}}
{{- define "ringleader.domain" -}}
{{ include "ringleader.name" .root }}-{{ .role }}.{{ .root.Release.Namespace }}.svc.{{ .root.Values.clusterDomain }}
{{- end }}

{{/* The name of the StatefulSet of a zone's nodes. Takes `root` and `zone`, which may be empty. */}}
{{- define "ringleader.nodeSet" -}}
{{ include "ringleader.name" .root }}-node{{ with .zone }}-{{ regexReplaceAll "[^a-z0-9]+" (lower .) "-" }}{{ end }}
{{- end }}

{{/* The value of --coordinators. */}}
{{- define "ringleader.coordinators" -}}
{{- $domain := include "ringleader.domain" (dict "root" . "role" "coordinator") }}
{{- range $id := until (int .Values.coordinator.count) }}
{{- if $id }},{{ end }}
{{- include "ringleader.name" $ }}-coordinator-{{ $id }}.{{ $domain }}:{{ add $.Values.grpcPortBase $id }}
{{- end }}
{{- end }}

{{/* The options that every role takes, as list items. Takes `root` and `role`. */}}
{{- define "ringleader.commonArguments" -}}
{{- $hasData := ne .role "gateway" -}}
- --coordinators={{ include "ringleader.coordinators" .root }}
{{- if $hasData }}
- --data=/var/lib/ringleader/{{ .role }}
- --cluster={{ include "ringleader.name" .root }}
{{- end }}
{{- if .root.Values.security.enabled }}
- --secrets=/run/ringleader/role
{{- if $hasData }}
- --master-keys=/run/ringleader/master/master.keys
{{- end }}
{{- else }}
- --insecure
{{- end }}
{{- with include "ringleader.requestedMemory" (get .root.Values .role) }}
- --memory={{ . }}
{{- end }}
{{- range $name, $value := (get .root.Values .role).options }}
{{- /* toJson prints a large number without an exponent. */}}
- {{ printf "--%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
{{- end }}
{{- end }}

{{/*
The bytes that a role requests, unless it has a limit or sets its memory itself. A process sees only a limit, and would
otherwise size itself for the whole machine. The servers accept no less than 128 MiB.
*/}}
{{- define "ringleader.requestedMemory" -}}
{{- $isSet := or ((.resources).limits).memory (.options).memory }}
{{- range .env }}{{ $isSet = or $isSet (eq .name "RING_MEMORY") }}{{ end }}
{{- with and (not $isSet) ((.resources).requests).memory }}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- $factor := get $units $unit | required (printf "the memory request %v needs a unit such as Mi or Gi" .) }}
{{- mulf (trimSuffix $unit (toString .)) $factor | int64 | max 134217728 }}
{{- end }}
{{- end }}

{{/*
The variable that sizes a role without a processor limit by its request, rounded up. A node would otherwise split its
partitions for all cores of the machine. Unlike a limit, it does not throttle the process.
*/}}
{{- define "ringleader.requestedCores" -}}
{{- if not ((.resources).limits).cpu }}
{{- $request := ((.resources).requests).cpu | default 1 | toString }}
{{- $cores := divf (trimSuffix "m" $request) (hasSuffix "m" $request | ternary 1000 1) }}
- {name: RING_CORES, value: {{ ceil $cores | int64 | max 1 | quote }}}
{{- end }}
{{- end }}

{{/*
The variables of a container. Takes the chart's as YAML text in `defaults`, and the user's in `own`, which replace those
of the same name. Helm 4 refuses a name that occurs twice.
*/}}
{{- define "ringleader.variables" -}}
{{- $own := .own | default list }}
{{- $names := list }}
{{- range $own }}{{ $names = append $names .name }}{{ end }}
{{- $kept := list }}
{{- range fromYamlArray .defaults }}
{{- if not (has .name $names) }}{{ $kept = append $kept . }}{{ end }}
{{- end }}
{{- concat $kept $own | default list | toYaml }}
{{- end }}

{{/* Whether the release has gateways: "true" or empty. */}}
{{- define "ringleader.hasGateways" -}}
{{- if or .Values.gateway.autoscaling.enabled (gt (int .Values.gateway.count) 0) }}true{{ end }}
{{- end }}

{{/* Whether a node runs `ringctl node stop-check` before it stops: "true" or empty. */}}
{{- define "ringleader.checksStops" -}}
{{- with .Values.stopCheck }}
{{- if and .waitSeconds (or .credentialsSecret (not $.Values.security.enabled)) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The settings that the pods of every role have. Takes `root` and `role`. */}}
{{- define "ringleader.podSettings" -}}
{{- $own := get .root.Values .role }}
{{- $waits := and (eq .role "node") (include "ringleader.checksStops" .root) -}}
automountServiceAccountToken: false
# The variables of a Service whose name starts with "ring-" could be read as options.
enableServiceLinks: false
terminationGracePeriodSeconds: {{ add 60 (get $own.options "stop-delay-s" | default 0) (and $waits .root.Values.stopCheck.waitSeconds | default 0) }}
securityContext:
  runAsNonRoot: true
  {{- with dig "userId" 7000 .root.Values.AsMap | int }}
  runAsUser: {{ . }}
  runAsGroup: {{ . }}
  fsGroup: {{ . }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with $own.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with $own.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with $own.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The settings that the containers of every role have. Takes `root` and `role`. */}}
{{- define "ringleader.containerSettings" -}}
{{- $image := .root.Values.image }}
{{- $repository := required "set image.repository to your copy of the image" $image.repository -}}
image: {{ printf "%s:%s" $repository ($image.tag | default .root.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
# A secured process also answers the probes over plain HTTP.
livenessProbe:
  httpGet: {path: /healthz, port: admin}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
# Coordinators and gateways stay ready without a metadata leader, so that their Services keep serving data.
readinessProbe:
  httpGet: {path: {{ if eq .role "coordinator" }}/readyz/data{{ else }}/readyz{{ end }}, port: admin}
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 2
resources: {{- toYaml (get .root.Values .role).resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

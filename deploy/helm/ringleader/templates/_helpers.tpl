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

{{/* The value of --coordinators. */}}
{{- define "ringleader.coordinators" -}}
{{- $domain := include "ringleader.domain" (dict "root" . "role" "coordinator") }}
{{- range $id := until (int .Values.coordinator.count) }}
{{- if $id }},{{ end }}
{{- include "ringleader.name" $ }}-coordinator-{{ $id }}.{{ $domain }}:{{ add $.Values.grpcPortBase $id }}
{{- end }}
{{- end }}

{{/* The options that both roles take, as list items. Takes `root` and `role`. */}}
{{- define "ringleader.commonArguments" -}}
- --data=/var/lib/ringleader/{{ .role }}
- --cluster={{ include "ringleader.name" .root }}
- --coordinators={{ include "ringleader.coordinators" .root }}
{{- if .root.Values.security.enabled }}
- --secrets=/run/ringleader/role
- --master-keys=/run/ringleader/master/master.keys
{{- else }}
- --insecure
{{- end }}
{{- range $name, $value := (get .root.Values .role).options }}
{{- /* toJson prints a large number without an exponent. */}}
- {{ printf "--%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
{{- end }}
{{- end }}

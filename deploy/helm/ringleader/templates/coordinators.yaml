{{- $backup := .Values.backup }}
{{- if not (has (int .Values.coordinator.count) (list 1 3 5 7)) }}
{{- fail "coordinator.count must be 1, 3, 5 or 7" }}
{{- end }}
{{- if and $backup.existingClaim $backup.s3.location }}
{{- fail "backup.existingClaim and backup.s3.location are both set: choose one backup location" }}
{{- end }}
{{- if and $backup.s3.location (not (and $backup.s3.endpoint $backup.s3.credentialsSecret)) }}
{{- fail "backup.s3.location also needs backup.s3.endpoint and backup.s3.credentialsSecret" }}
{{- end }}

{{- $arguments := list "--dynamodb-listen=0.0.0.0:8000" (print "--partitions=" (int .Values.partitions))
      (print "--replicas=" (int .Values.replicas)) }}
{{- if .Values.redis.enabled }}
{{- $arguments = append $arguments "--redis-listen=0.0.0.0:6379" }}
{{- end }}
{{- with $backup.existingClaim | empty | ternary $backup.s3.location "/backups" }}
{{- $arguments = append $arguments (print "--backup-location=" .) }}
{{- end }}
{{- with $backup.s3.endpoint }}
{{- $arguments = append $arguments (print "--s3-endpoint=" .) }}
{{- end }}
{{ include "ringleader.statefulSet" (dict "root" . "role" "coordinator" "zone" "" "adminPort" 9000
     "name" (print (include "ringleader.name" .) "-coordinator") "firstPort" (int .Values.grpcPortBase)
     "command" `ring-coordinator --id="$ordinal"` "arguments" $arguments) }}

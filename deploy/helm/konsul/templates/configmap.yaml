{{- $name := include "konsul.name" . }}
{{- $data := include "konsul.settings" . | fromYaml }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isOfOldChart := not (dig "metadata" "annotations" "konsul/pod-checksum" "" .) }}
{{- if or $isOfOldChart (ne (toString .status.currentRevision) (toString .status.updateRevision)) }}
{{- $data = (lookup "v1" "ConfigMap" $.Release.Namespace $name).data | default $data }}
{{- end }}
{{- end }}
# A copy of the servers' settings. Only pods of the chart up to 0.5.0 read it, so it stays unchanged while one may be left.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
data: {{- toYaml $data | nindent 2 }}

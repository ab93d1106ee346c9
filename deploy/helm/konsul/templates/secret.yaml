{{- if not (or .Values.joinToken.existingSecret (.Values.init).secret) }}
{{- $name := include "konsul.tokenSecret" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
type: Opaque
data:
  {{- if .Values.joinToken.value }}
  {{ .Values.joinToken.key }}: {{ .Values.joinToken.value | b64enc }}
  {{- else if $existing }}
  {{ .Values.joinToken.key }}: {{ index $existing.data .Values.joinToken.key }}
  {{- else }}
  {{ .Values.joinToken.key }}: {{ randAlphaNum 40 | b64enc }}
  {{- end }}
{{- end }}

{{- if not (or .Values.joinToken.existingSecret (.Values.init).secret) }}
{{- $name := include "konsul.tokenSecret" . }}
{{- $key := .Values.joinToken.key }}
{{- /* Other keys stay, for the pods that still read them after a change of joinToken.key. */}}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- $former := first (values $data) }}
{{- $token := coalesce (b64enc (.Values.joinToken.value | default "")) (get $data $key) $former (randAlphaNum 40 | b64enc) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    # Old pods need it after a change to existingSecret or init.secret.
    helm.sh/resource-policy: keep
type: Opaque
data: {{- set $data $key $token | toYaml | nindent 2 }}
{{- end }}

{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
spec:
  # One at a time at any cluster size, so that the others keep the quorum and as much failure tolerance as possible.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "konsul.selector" . | nindent 6 }}
{{- end }}

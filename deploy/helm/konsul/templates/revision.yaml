# What the job of a later rollback or sync must know about this revision. See _job-checks.tpl.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "konsul.name" . }}-revision
  labels: {{- include "konsul.labels" . | nindent 4 }}
data: {{- include "konsul.facts" . | nindent 2 }}

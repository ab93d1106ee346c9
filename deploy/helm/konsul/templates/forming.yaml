# The settings that depend on replicas. They are not in the pod templates, so that changing it restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "konsul.name" . }}-forming
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    # Tells a later install that volumes may be left.
    helm.sh/resource-policy: keep
data: {{- include "konsul.formingSettings" . | nindent 2 }}

{{- $pod := include "konsul.serverPod" . }}
{{- include "konsul.checkUpgrade" (dict "root" . "checksum" (sha256sum $pod)) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    # These tell the next upgrade whether there is a DaemonSet to check, and whether it restarts the pods.
    konsul/agents: {{ (.Values.agents).enabled | default false | quote }}
    konsul/pod-checksum: {{ sha256sum $pod | quote }}
spec:
  serviceName: {{ include "konsul.peers" . }}
  replicas: {{ .Values.replicas }}
  # The cluster forms only once all expected servers are running.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
  selector:
    matchLabels: {{- include "konsul.selector" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}

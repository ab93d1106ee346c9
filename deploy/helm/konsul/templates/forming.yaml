# Settings that only a server with an empty data directory reads. They are separate, so that changing replicas restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "konsul.name" . }}-forming
  labels: {{- include "konsul.labels" . | nindent 4 }}
data:
  KONSUL_RAFT_BOOTSTRAP_EXPECT: {{ .Values.replicas | quote }}
  KONSUL_RAFT_JOIN_ADDRESSES: {{ include "konsul.joinAddresses" . }}

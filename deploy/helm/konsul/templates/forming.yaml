# The settings that depend on replicas. They are not in the pod templates, so that changing it restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "konsul.name" . }}-forming
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    # Tells a later install that volumes may be left.
    helm.sh/resource-policy: keep
data:
  KONSUL_RAFT_BOOTSTRAP_EXPECT: {{ .Values.replicas | quote }}
  KONSUL_RAFT_JOIN_ADDRESSES: {{ include "konsul.joinAddresses" . }}
  {{- if not (or (.Values.init).secret (hasKey .Values.extraEnvironment "KONSUL_AUTOPILOT_MIN_QUORUM")) }}
  # A pod that is down for long, as in a halted rollout, stays a member. server.yaml of konsul init has this setting too.
  KONSUL_AUTOPILOT_MIN_QUORUM: {{ .Values.replicas | quote }}
  {{- end }}

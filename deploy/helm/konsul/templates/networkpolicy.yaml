{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "konsul.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 8888
        {{- if (.Values.dns).enabled }}
        - { port: 8600, protocol: UDP }
        - { port: 8600, protocol: TCP }
        {{- end }}
        {{- if (.Values.etcd).enabled }}
        - port: 2379
        {{- end }}
    - ports:
        - port: 7000
      from:
        - podSelector:
            matchLabels: {{- include "konsul.selector" . | nindent 14 }}
        {{- if (.Values.agents).enabled }}
        - podSelector:
            matchLabels: {{- include "konsul.agentSelector" . | nindent 14 }}
        {{- end }}
{{- end }}

{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | fromYaml | merge (dict) (.Values.serviceMonitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "konsul.selector" . | nindent 6 }}
    matchExpressions:
      # The peer Service lists every server once. The other Services would duplicate the targets.
      - { key: konsul/role, operator: DoesNotExist }
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      scheme: {{ include "konsul.scheme" . }}
      {{- with .Values.tls.api }}
      {{- if include "konsul.https" $ }}
      tlsConfig:
        ca: { secret: { name: {{ ternary .secret ($.Values.init).secret .enabled }}, key: ca.crt } }
        # Prometheus connects to pod IP addresses, which are not in the certificate.
        serverName: {{ include "konsul.certifiedName" $ }}
        {{- if .requireClientCertificate }}
        cert: { secret: { name: {{ .secret }}, key: tls.crt } }
        keySecret: { name: {{ .secret }}, key: tls.key }
        {{- end }}
      {{- end }}
      {{- end }}
      relabelings:
        # The alerts treat each job whose name begins with konsul as one cluster, whatever the release is called.
        - targetLabel: job
          replacement: konsul-{{ .Release.Namespace }}-{{ include "konsul.name" . }}
      {{- with .Values.serviceMonitor.tokenSecret }}
      {{- if .name }}
      authorization:
        credentials:
          name: {{ .name }}
          key: {{ .key }}
      {{- end }}
      {{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | fromYaml | merge (dict) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec: {{- .Files.Get "raft-alerts.yaml" | nindent 2 }}
{{- end }}

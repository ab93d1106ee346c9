{{/* The alerts treat each job whose name begins with konsul as one cluster, whatever the release is called. */}}
{{- define "konsul.job" -}}
konsul-{{ .Release.Namespace }}-{{ include "konsul.name" . }}
{{- end -}}

{{/* What the scrapes of servers and client agents have in common. */}}
{{- define "konsul.scrape" -}}
path: /metrics
interval: {{ .Values.serviceMonitor.interval }}
relabelings:
  - targetLabel: job
    replacement: {{ include "konsul.job" . }}
{{- with .Values.serviceMonitor.tokenSecret }}
{{- if .name }}
authorization:
  credentials:
    name: {{ .name }}
    key: {{ .key }}
{{- end }}
{{- end }}
{{- end -}}

{{- if and (.Values.podMonitor).enabled (not .Values.serviceMonitor.enabled) }}
{{- fail "podMonitor.enabled: has no effect without serviceMonitor.enabled" }}
{{- end }}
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
      {{- include "konsul.scrape" . | nindent 6 }}
{{- if and (.Values.agents).enabled (.Values.podMonitor).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "konsul.name" . }}-agent
  labels: {{- include "konsul.agentLabels" . | fromYaml | merge (dict) (.Values.serviceMonitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "konsul.agentSelector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      {{- with .Values.agents.apiTlsSecret }}
      scheme: https
      tlsConfig:
        ca: { secret: { name: {{ . }}, key: ca.crt } }
        # The only name that the chart knows to be in this certificate.
        serverName: 127.0.0.1
        {{- if $.Values.tls.api.requireClientCertificate }}
        cert: { secret: { name: {{ . }}, key: tls.crt } }
        keySecret: { name: {{ . }}, key: tls.key }
        {{- end }}
      {{- end }}
      {{- include "konsul.scrape" . | nindent 6 }}
{{- end }}
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | fromYaml | merge (dict) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec:
  groups:
    {{- range (.Files.Get "raft-alerts.yaml" | fromYaml).groups }}
    {{- if and (eq .name "konsul-expected") $.Values.serviceMonitor.enabled }}
    # The cluster is expected for exactly as long as its release is installed.
    - name: {{ .name }}
      rules:
        - record: job:konsul_servers:expected
          expr: vector({{ $.Values.replicas }})
          labels: { job: {{ include "konsul.job" $ }} }
    {{- else }}
    {{- list . | toYaml | nindent 4 }}
    {{- end }}
    {{- end }}
{{- end }}

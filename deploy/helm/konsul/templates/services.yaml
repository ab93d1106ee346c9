{{- include "konsul.checkServiceType" . -}}
# Servers must resolve each other before they are ready, because none is ready until the cluster has formed.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "konsul.peers" . }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "konsul.selector" . | nindent 4 }}
  ports:
    - name: peers
      port: 7000
      targetPort: peers
    - name: http
      port: 8888
      targetPort: http
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "konsul.name" . }}
  labels:
    {{- include "konsul.labels" . | nindent 4 }}
    konsul/role: clients
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type | default "ClusterIP" }}
  selector: {{- include "konsul.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: http
{{- if (.Values.dns).enabled }}
{{- range $isReadyOnly := list false true }}
{{- with $ }}
---
# DNS and etcd's API have their own Services, so that service.type does not expose them outside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "konsul.name" . }}-dns{{ if $isReadyOnly }}-ready{{ end }}
  labels:
    {{- include "konsul.labels" . | nindent 4 }}
    konsul/role: dns
spec:
  {{- with ternary .Values.dns.readyClusterIP .Values.dns.clusterIP $isReadyOnly }}
  clusterIP: {{ . | quote }}
  {{- end }}
  {{- if not $isReadyOnly }}
  # A server without a leader is not ready, and still answers. One that is starting or down is listed too.
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- include "konsul.selector" . | nindent 4 }}
  ports:
    # By number: an upgrade merges container ports by their number, and loses the name of the second protocol.
    - { name: dns, port: 53, targetPort: 8600, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP }
{{- end }}
{{- end }}
{{- end }}
{{- if (.Values.etcd).enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "konsul.name" . }}-etcd
  labels:
    {{- include "konsul.labels" . | nindent 4 }}
    konsul/role: etcd
spec:
  selector: {{- include "konsul.selector" . | nindent 4 }}
  ports:
    - { name: etcd, port: 2379, targetPort: etcd }
    # Consul's catalog sync needs gRPC and the HTTP API at one address.
    - { name: http, port: 8888, targetPort: http }
{{- end }}

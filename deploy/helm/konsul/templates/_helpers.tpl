{{- define "konsul.name" -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "konsul.peers" -}}
{{ include "konsul.name" . }}-peers
{{- end -}}

{{- define "konsul.selector" -}}
app.kubernetes.io/name: konsul
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "konsul.labels" -}}
{{ include "konsul.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* Client agents have their own name label, so that the servers' Services and disruption budget do not select them. */}}
{{- define "konsul.agentSelector" -}}
app.kubernetes.io/name: konsul-agent
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "konsul.agentLabels" -}}
{{ include "konsul.agentSelector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The client agents' join token. They present it, and the servers verify it. */}}
{{- define "konsul.agentsToken" -}}
- name: agents
  secret:
    secretName: {{ required "agents.joinTokenSecret.name: client agents need their own join token" .Values.agents.joinTokenSecret.name }}
    defaultMode: 0440
{{- end -}}

{{- define "konsul.image" -}}
{{ required "image.repository: set it to the image that you built from deploy/Dockerfile" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{- define "konsul.tokenSecret" -}}
{{ .Values.joinToken.existingSecret | default (printf "%s-join" (include "konsul.name" .)) }}
{{- end -}}

{{/* Every pod's name under the peer Service, so that all servers have the same list regardless of start order. */}}
{{- define "konsul.joinAddresses" -}}
{{- $root := . -}}
{{- range $at := until (int .Values.replicas) -}}
{{- if $at }},{{ end -}}
{{ include "konsul.name" $root }}-{{ $at }}.{{ include "konsul.peers" $root }}.{{ $root.Release.Namespace }}.svc:7000
{{- end -}}
{{- end -}}

{{- define "konsul.scheme" -}}
{{ ternary "https" "http" .Values.tls.api.enabled }}
{{- end -}}

{{/* Every pod's API, by the names in the certificate. A job tries the next one if a pod is down. */}}
{{- define "konsul.apiAddresses" -}}
{{- $root := . -}}
{{- range $at := until (int .Values.replicas) -}}
{{- if $at }},{{ end -}}
{{ include "konsul.scheme" $root }}://{{ include "konsul.name" $root }}-{{ $at }}.{{ include "konsul.peers" $root }}.{{ $root.Release.Namespace }}.svc:8888
{{- end -}}
{{- end -}}

{{/* A name in the servers' shared API certificate, for clients that connect to a pod's IP address. */}}
{{- define "konsul.certifiedName" -}}
{{ include "konsul.name" . }}-0.{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc
{{- end -}}

{{/*
A probe of /health/{endpoint}. The kubelet has no client certificate, so if one is required the pod calls itself. It uses the
loopback address, because a DNS outage would otherwise restart every pod.
*/}}
{{- define "konsul.probe" -}}
{{- if .root.Values.tls.api.requireClientCertificate -}}
exec:
  command: [konsul, health, --{{ .endpoint }}, "--http-addr=https://127.0.0.1:8888", --tls-server-name={{ .serverName }}]
{{- else -}}
httpGet: { path: /health/{{ .endpoint }}, port: http, scheme: {{ ternary "HTTPS" "HTTP" .isHttps }} }
{{- end -}}
{{- end -}}

{{/* An upgrade keeps the existing Service type unless service.type is set. */}}
{{- define "konsul.serviceType" -}}
{{- $existing := lookup "v1" "Service" .Release.Namespace (include "konsul.name" .) -}}
{{- $current := "ClusterIP" -}}
{{- if $existing -}}{{- $current = $existing.spec.type -}}{{- end -}}
{{- .Values.service.type | default $current -}}
{{- end -}}

{{- define "konsul.mounts" -}}
- name: data
  mountPath: /data
- name: join
  mountPath: /etc/konsul/join
  readOnly: true
{{- if (.Values.agents).enabled }}
- name: agents
  mountPath: /etc/konsul/agents
  readOnly: true
{{- end }}
{{- if .Values.tls.peers.enabled }}
- name: peers
  mountPath: /etc/konsul/peers
  readOnly: true
{{- end }}
{{- if .Values.tls.api.enabled }}
- name: api
  mountPath: /etc/konsul/api
  readOnly: true
{{- end }}
{{- end -}}

{{- define "konsul.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{/* Tells two clusters of one release apart. A selector cannot change, so a cluster with the release's name has no such label. */}}
{{- define "konsul.instance" -}}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- if ne (include "konsul.name" .) (.Release.Name | trunc 40 | trimSuffix "-") }}
konsul/cluster: {{ include "konsul.name" . }}
{{- end }}
{{- end -}}

{{- define "konsul.peers" -}}
{{ include "konsul.name" . }}-peers
{{- end -}}

{{- define "konsul.selector" -}}
app.kubernetes.io/name: konsul
{{ include "konsul.instance" . }}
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
{{ include "konsul.instance" . }}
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

{{/* The client agents' directory on each node. Empty if they have none. It needs root and a hostPath, so it has no default. */}}
{{- define "konsul.agentDirectory" -}}
{{- if .Values.agents.dataDirectory -}}
{{ .Values.agents.dataDirectory }}/{{ .Release.Namespace }}/{{ include "konsul.name" . }}
{{- else if not (kindIs "string" .Values.agents.dataDirectory) -}}
{{ include "konsul.runningAgentDirectory" . }}
{{- end -}}
{{- end -}}

{{- define "konsul.runningAgentDirectory" -}}
{{- $running := lookup "apps/v1" "DaemonSet" .Release.Namespace (print (include "konsul.name" .) "-agent") -}}
{{- range dig "spec" "template" "spec" "volumes" list $running }}{{ if and (eq .name "data") .hostPath }}{{ .hostPath.path }}{{ end }}{{ end -}}
{{- end -}}

{{- define "konsul.image" -}}
{{ required "image.repository: set it to the image that you built from deploy/Dockerfile. With the published chart, remove it from your values" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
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

{{/* Not empty if the servers' API is HTTPS. */}}
{{- define "konsul.https" -}}
{{- if or .Values.tls.api.enabled (.Values.init).secret }}true{{ end -}}
{{- end -}}

{{- define "konsul.scheme" -}}
{{ ternary "http" "https" (empty (include "konsul.https" .)) }}
{{- end -}}

{{/* The volume with the CA of the servers' API. Of the Secret of konsul init, it has nothing else. */}}
{{- define "konsul.apiVolume" -}}
- name: api
  secret:
    {{- if .Values.tls.api.enabled }}
    secretName: {{ .Values.tls.api.secret }}
    {{- else }}
    secretName: {{ .Values.init.secret }}
    items: [{ key: ca.crt, path: ca.crt }]
    {{- end }}
    defaultMode: 0440
{{- end -}}

{{/* The volume with one file of konsul init, so that the CA's key reaches only servers. */}}
{{- define "konsul.initVolume" -}}
- name: init
  secret:
    secretName: {{ .root.Values.init.secret }}
    items: [{ key: {{ .file }}, path: {{ .file }} }]
    defaultMode: 0440
{{- end -}}

{{/* For automatic certificates. A server adds its own addresses and the join addresses by itself. */}}
{{- define "konsul.certificateNames" -}}
{{- $namespace := .Release.Namespace -}}
{{- $services := list (include "konsul.name" .) -}}
{{- if (.Values.etcd).enabled -}}{{- $services = append $services (print (include "konsul.name" .) "-etcd") -}}{{- end -}}
{{- $domain := .Values.clusterDomain | default "cluster.local" -}}
{{- $names := list (printf "*.%s.%s.svc.%s" (include "konsul.peers" .) $namespace $domain) -}}
{{- range $services -}}
{{- $names = concat $names (list . (print . "." $namespace) (print . "." $namespace ".svc") (print . "." $namespace ".svc." $domain)) -}}
{{- end -}}
{{- concat $names (.Values.init.names | default list) | join "," | lower -}}
{{- end -}}

{{/* Rejects values that the files of konsul init would override, or that would override them. */}}
{{- define "konsul.checkInit" -}}
{{- if (.Values.init).secret -}}
{{- $conflicts := dict
  "joinToken.existingSecret" .Values.joinToken.existingSecret
  "joinToken.value" .Values.joinToken.value
  "tls.peers.enabled" .Values.tls.peers.enabled
  "acl.enabled=false" (not .Values.acl.enabled)
  "acl.initialTokenSecret.name" (.Values.acl.initialTokenSecret).name
  "agents.joinTokenSecret.name" ((.Values.agents).joinTokenSecret).name
  "agents.tlsSecret" (.Values.agents).tlsSecret
  "extraEnvironment.KONSUL_AUTO_TLS_NAMES" (hasKey .Values.extraEnvironment "KONSUL_AUTO_TLS_NAMES") -}}
{{- range $name, $isSet := $conflicts -}}
{{- if $isSet -}}{{- fail (print $name ": conflicts with init.secret, so set only one") -}}{{- end -}}
{{- end -}}
{{- else if (.Values.init).names -}}
{{- fail "init.names: has no effect without init.secret" -}}
{{- end -}}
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

{{/*
A liveness probe that also fails while Raft has not loaded its state, unless the server waits for other servers. The image of an earlier
release ignores the parameter, so none of its waiting servers is killed either.
*/}}
{{- define "konsul.raftProbe" -}}
{{- if .root.Values.tls.api.requireClientCertificate -}}
exec:
  command:
    - /bin/sh
    - -c
    - |
      case $(konsul health --ready "$@") in
        *"does not serve yet"*) echo "Raft has not loaded its state"; exit 1 ;;
        ready* | "not ready"*) ;;
        *) exec konsul health --live "$@" ;;
      esac
    - probe
    - --http-addr=https://127.0.0.1:8888
    - --tls-server-name={{ .serverName }}
{{- else -}}
httpGet: { path: "/health/live?raft_or_waiting", port: http, scheme: {{ ternary "HTTPS" "HTTP" .isHttps }} }
{{- end -}}
{{- end -}}

{{- define "konsul.mounts" -}}
- name: data
  mountPath: /data
{{- if (.Values.init).secret }}
- name: init
  mountPath: /etc/konsul/init
  readOnly: true
{{- else }}
- name: join
  mountPath: /etc/konsul/join
  readOnly: true
{{- if (.Values.agents).enabled }}
- name: agents
  mountPath: /etc/konsul/agents
  readOnly: true
{{- end }}
{{- end }}
{{- if .Values.tls.peers.enabled }}
- name: peers
  mountPath: /etc/konsul/peers
  readOnly: true
{{- end }}
{{- if include "konsul.https" . }}
- name: api
  mountPath: /etc/konsul/api
  readOnly: true
{{- end }}
{{- end -}}

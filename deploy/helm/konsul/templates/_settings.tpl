{{/* The environment that all servers share, as a YAML mapping. extraEnvironment overrides what the values imply. */}}
{{- define "konsul.settings" -}}
{{- $all := include "konsul.impliedSettings" . | fromYaml -}}
{{- range $name, $value := .Values.extraEnvironment }}{{ $_ := set $all $name $value }}{{ end -}}
{{- toYaml $all -}}
{{- end -}}

{{/* The env of a server's containers. */}}
{{- define "konsul.serverEnv" -}}
{{- $own := include "konsul.podSettings" . | fromYamlArray -}}
{{- $others := omit (include "konsul.settings" . | fromYaml) "KONSUL_RAFT_BOOTSTRAP_EXPECT" "KONSUL_RAFT_JOIN_ADDRESSES" -}}
{{- range $own }}{{ $_ := unset $others .name }}{{ end -}}
{{ toYaml $own }}
{{ include "konsul.env" $others }}
{{- end -}}

{{/* The settings that depend on replicas, as a YAML mapping. */}}
{{- define "konsul.formingSettings" -}}
KONSUL_RAFT_BOOTSTRAP_EXPECT: {{ .Values.replicas | quote }}
KONSUL_RAFT_JOIN_ADDRESSES: {{ include "konsul.joinAddresses" . }}
{{- end -}}

{{/* A mapping as a container's env. Kubernetes would expand a single $. */}}
{{- define "konsul.env" -}}
{{- $list := list -}}
{{- range $name, $value := . -}}
{{- $list = append $list (dict "name" $name "value" (replace "$" "$$" (toString $value))) -}}
{{- end -}}
{{- toYaml $list -}}
{{- end -}}

{{- define "konsul.impliedSettings" -}}
KONSUL_HOST: 0.0.0.0
KONSUL_PORT: "8888"
KONSUL_DATA_DIR: /data/konsul
KONSUL_LOG_FORMAT: json
KONSUL_INSECURE: {{ .Values.insecure | quote }}
KONSUL_ACL_ENABLED: {{ .Values.acl.enabled | quote }}
KONSUL_FOLLOWER_WRITES: {{ .Values.followerWrites }}
KONSUL_RAFT_BIND_ADDR: 0.0.0.0:7000
# The most replicas, so that autopilot removes no server as dead: a pod returns under its name, however long it was down.
KONSUL_AUTOPILOT_MIN_QUORUM: "7"
{{- $hasTmp := false }}
{{- range .Values.extraVolumeMounts }}{{ if eq (clean (toString .mountPath)) "/tmp" }}{{ $hasTmp = true }}{{ end }}{{ end }}
{{- if not $hasTmp }}
# The root is read-only. An emptyDir would make kubectl drain and the cluster autoscaler refuse to evict the pod.
TMPDIR: /data/tmp
{{- end }}
{{- if (.Values.dns).enabled }}
KONSUL_DNS_HOST: 0.0.0.0
{{- end }}
{{- include "konsul.checkInit" . }}
{{- if (.Values.init).secret }}
KONSUL_AUTO_TLS_NAMES: {{ include "konsul.certificateNames" . | quote }}
{{- else }}
KONSUL_RAFT_JOIN_TOKEN_FILE: /etc/konsul/join/{{ .Values.joinToken.key }}
{{- if (.Values.agents).enabled }}
KONSUL_AGENTS_JOIN_TOKEN_FILE: /etc/konsul/agents/{{ .Values.agents.joinTokenSecret.key }}
{{- end }}
{{- end }}
{{- if .Values.tls.peers.enabled }}
KONSUL_RAFT_TLS_ENABLED: "true"
KONSUL_RAFT_TLS_CA_FILE: /etc/konsul/peers/ca.crt
KONSUL_RAFT_TLS_CERT_FILE: /etc/konsul/peers/tls.crt
KONSUL_RAFT_TLS_KEY_FILE: /etc/konsul/peers/tls.key
{{- end }}
{{- if .Values.tls.api.enabled }}
KONSUL_TLS_ENABLED: "true"
KONSUL_TLS_CERT_FILE: /etc/konsul/api/tls.crt
KONSUL_TLS_KEY_FILE: /etc/konsul/api/tls.key
{{- end }}
{{- if .Values.tls.api.requireClientCertificate }}
KONSUL_TLS_CLIENT_AUTH: require
KONSUL_TLS_CA_FILE: /etc/konsul/api/ca.crt
{{- end }}
{{- range list "-forming" "-revision" }}
{{- if eq (toString $.Values.settingsConfigMap) (print (include "konsul.name" $) .) }}
{{- fail (print "settingsConfigMap: " $.Values.settingsConfigMap " belongs to the chart, which overwrites it. Create a ConfigMap with another name") }}
{{- end }}
{{- end }}
{{- if hasKey .Values.extraEnvironment "KONSUL_TLS_CLIENT_AUTH" }}
{{- fail "extraEnvironment.KONSUL_TLS_CLIENT_AUTH: set tls.api.requireClientCertificate instead, or the probes will fail" }}
{{- end }}
{{- with (.Values.checks).allow }}
{{- if hasKey $.Values.extraEnvironment "KONSUL_CHECKS_ALLOW" }}
{{- fail "extraEnvironment.KONSUL_CHECKS_ALLOW: conflicts with checks.allow, so set only one" }}
{{- end }}
KONSUL_CHECKS_ALLOW: {{ join "," . | quote }}
{{- end }}
{{- if (.Values.etcd).enabled }}
{{- if hasKey .Values.extraEnvironment "KONSUL_ETCD_PORT" }}
{{- fail "extraEnvironment.KONSUL_ETCD_PORT: conflicts with etcd.enabled, so set only one" }}
{{- end }}
KONSUL_ETCD_PORT: "2379"
{{- end }}
{{- if and (.Values.dns).enabled (hasKey .Values.extraEnvironment "KONSUL_DNS_PORT") }}
{{- fail "extraEnvironment.KONSUL_DNS_PORT: conflicts with dns.enabled, whose Service expects port 8600" }}
{{- end }}
{{- $mayHavePermissions := or (.Values.init).secret .Values.settingsConfigMap (hasKey .Values.extraEnvironment "KONSUL_DNS_PERMISSIONS") }}
{{- if and (.Values.dns).enabled .Values.acl.enabled (not $mayHavePermissions) }}
{{- fail "dns.enabled: DNS queries carry no token, so with ACLs set extraEnvironment.KONSUL_DNS_PERMISSIONS. With all, whoever reaches DNS can resolve every service. With anonymous, DNS resolves only what the anonymous token can read, which is nothing by default" }}
{{- end }}
{{- range $name, $value := include "konsul.backupEnvironment" . | fromYaml }}
{{- if hasKey $.Values.extraEnvironment $name }}
{{- fail (print "extraEnvironment." $name ": conflicts with backup.continuous, so set only one") }}
{{- end }}
{{ $name }}: {{ $value | quote }}
{{- end }}
{{- end -}}

{{/* The variables that depend on the pod, or come from a Secret. They override all others. */}}
{{- define "konsul.podSettings" -}}
- name: KONSUL_RAFT_NODE_ID
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- name: KONSUL_RAFT_ADVERTISE_ADDR
  value: $(KONSUL_RAFT_NODE_ID).{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc:7000
- name: KONSUL_HTTP_ADVERTISE_ADDR
  value: $(KONSUL_RAFT_NODE_ID).{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc:8888
# For DNS answers: resolvers apply no search domain to the target of a CNAME.
- name: KONSUL_NODE_IP
  valueFrom: { fieldRef: { fieldPath: status.podIP } }
{{- if (.Values.zones).enabled }}
- name: KONSUL_RAFT_ZONE
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
{{- end }}
{{- with .Values.acl.initialTokenSecret }}
{{- if .name }}
- name: KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN
  valueFrom: { secretKeyRef: { name: {{ .name | quote }}, key: {{ .key | quote }} } }
{{- end }}
{{- end }}
{{- if include "konsul.https" . }}
# For the CLI in this container. It avoids DNS, which has the old address after a restart, unless a certificate of tls.api may lack 127.0.0.1.
- name: KONSUL_HTTP_ADDR
  value: https://{{ ternary "$(KONSUL_HTTP_ADVERTISE_ADDR)" "127.0.0.1:8888" (not (empty .Values.tls.api.enabled)) }}
{{- end }}
{{- include "konsul.cliCertificates" . }}
{{- end -}}

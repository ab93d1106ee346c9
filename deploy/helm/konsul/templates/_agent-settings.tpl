{{/* The env of a client agent. agents.extraEnvironment replaces a variable in its place, because a value can refer only to earlier ones. */}}
{{- define "konsul.agentEnv" -}}
{{- $names := list -}}
{{- $all := dict -}}
{{- range include "konsul.impliedAgentSettings" . | fromYamlArray -}}
{{- $names = append $names .name -}}
{{- $_ := set $all .name . -}}
{{- end -}}
{{- range $name, $value := .Values.agents.extraEnvironment -}}
{{- $names = append $names $name -}}
{{- $_ := set $all $name (dict "name" $name "value" (toString $value)) -}}
{{- end -}}
{{- $env := list -}}
{{- range uniq $names }}{{ $env = append $env (get $all .) }}{{ end -}}
{{- toYaml $env -}}
{{- end -}}

{{- define "konsul.impliedAgentSettings" -}}
- name: HOST_IP
  valueFrom: { fieldRef: { fieldPath: status.hostIP } }
- { name: KONSUL_HTTP_ADVERTISE_ADDR, value: $(HOST_IP) }
- name: KONSUL_RAFT_NODE_NAME
  valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
- { name: KONSUL_HOST, value: 0.0.0.0 }
- { name: KONSUL_PORT, value: "8888" }
- { name: KONSUL_DNS_PORT, value: "8600" }
# /proc is not writable, so the agent derives its key from the node's boot ID and its join token.
- { name: KONSUL_DATA_DIR, value: {{ if include "konsul.agentDirectory" . }}/data{{ else }}/proc/konsul{{ end }} }
- { name: KONSUL_INSECURE, value: {{ .Values.insecure | quote }} }
- { name: KONSUL_ACL_ENABLED, value: {{ .Values.acl.enabled | quote }} }
- { name: KONSUL_DNS_HOST, value: 0.0.0.0 }
- name: KONSUL_RAFT_JOIN_ADDRESSES
  valueFrom: { configMapKeyRef: { name: {{ include "konsul.name" . }}-forming, key: KONSUL_RAFT_JOIN_ADDRESSES } }
{{- if (.Values.init).secret }}
# client.yaml has an audit log, which would fill the node's disk.
- { name: KONSUL_AUDIT_ENABLED, value: "false" }
{{- else }}
- { name: KONSUL_RAFT_JOIN_TOKEN_FILE, value: /etc/konsul/agents/{{ .Values.agents.joinTokenSecret.key }} }
{{- end }}
{{- if .Values.tls.peers.enabled }}
- { name: KONSUL_RAFT_TLS_ENABLED, value: "true" }
- { name: KONSUL_RAFT_TLS_CA_FILE, value: /etc/konsul/peers/ca.crt }
- { name: KONSUL_RAFT_TLS_CERT_FILE, value: /etc/konsul/peers/tls.crt }
- { name: KONSUL_RAFT_TLS_KEY_FILE, value: /etc/konsul/peers/tls.key }
{{- end }}
{{- if .Values.agents.apiTlsSecret }}
- { name: KONSUL_TLS_ENABLED, value: "true" }
- { name: KONSUL_TLS_CERT_FILE, value: /etc/konsul/api/tls.crt }
- { name: KONSUL_TLS_KEY_FILE, value: /etc/konsul/api/tls.key }
# For the CLI in this container.
- { name: KONSUL_HTTP_ADDR, value: "https://127.0.0.1:8888" }
- { name: KONSUL_CA_CERT, value: /etc/konsul/api/ca.crt }
{{- end }}
{{- if .Values.tls.api.requireClientCertificate }}
- { name: KONSUL_TLS_CLIENT_AUTH, value: require }
- { name: KONSUL_TLS_CA_FILE, value: /etc/konsul/api/ca.crt }
- { name: KONSUL_CLIENT_CERT, value: /etc/konsul/api/tls.crt }
- { name: KONSUL_CLIENT_KEY, value: /etc/konsul/api/tls.key }
{{- end }}
{{- with (.Values.checks).allow }}
- { name: KONSUL_CHECKS_ALLOW, value: {{ join "," . | quote }} }
{{- end }}
{{- end -}}

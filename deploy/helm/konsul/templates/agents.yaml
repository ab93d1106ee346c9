{{- if (.Values.agents).enabled }}
{{- $agents := .Values.agents }}
{{- $extra := $agents.extraEnvironment | default dict }}
{{- $isInit := (.Values.init).secret }}
{{- $isHttps := not (empty $agents.apiTlsSecret) }}
{{- if and .Values.tls.api.requireClientCertificate (not $isHttps) }}
{{- fail "agents.apiTlsSecret: required with tls.api.requireClientCertificate, or client agents would accept requests without a certificate" }}
{{- end }}
{{- $directory := include "konsul.agentDirectory" . }}
{{- $context := include "konsul.podSecurityContext" . | fromYaml }}
{{- if $directory }}
{{- /* The directory needs a known owner. */}}
{{- $context = merge $context (dict "runAsUser" 10001 "fsGroup" 10001) }}
{{- end }}
{{- $probe := dict "root" . "isHttps" $isHttps "serverName" "127.0.0.1" }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "konsul.name" . }}-agent
  labels: {{- include "konsul.agentLabels" . | nindent 4 }}
spec:
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 10%
  selector:
    matchLabels: {{- include "konsul.agentSelector" . | nindent 6 }}
  template:
    metadata:
      {{- include "konsul.podMetadata" (dict "values" $agents "labels" (include "konsul.agentLabels" .)) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      # The agent would mistake service link variables such as KONSUL_HTTP_PORT for settings.
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext: {{- toYaml $context | nindent 8 }}
      {{- with $agents.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with $agents.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $agents.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $agents.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $directory }}
      initContainers:
        # The kubelet creates the directory for root. If this fails, as under SELinux, the agent warns and runs without it.
        - name: prepare
          image: {{ include "konsul.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, -c]
          args:
            - |
              # With an empty, read-only key file, every release takes the identity that it had without a directory.
              [ -e /data/machine.json ] || (umask 377 && : > /data/machine.json)
              [ ! -O /data ] || chmod 700 /data
              chown -R {{ int64 ((.Values.securityContext).runAsUser | default $context.runAsUser) }} /data || true
          resources: {{- toYaml $agents.resources | nindent 12 }}
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN, DAC_OVERRIDE] }
          volumeMounts:
            - { name: data, mountPath: /data }
      {{- end }}
      containers:
        - name: konsul
          image: {{ include "konsul.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [agent, --client{{ if $isInit }}, --config, /etc/konsul/init/client.yaml{{ end }}]
          env:
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: KONSUL_HTTP_ADVERTISE_ADDR
              value: $(HOST_IP)
            - name: KONSUL_RAFT_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: KONSUL_HOST
              value: 0.0.0.0
            - name: KONSUL_PORT
              value: "8888"
            - name: KONSUL_DNS_PORT
              value: "8600"
            {{- /* /proc is not writable, so the agent derives its key from the node's boot ID and its join token. */}}
            - name: KONSUL_DATA_DIR
              value: {{ if $directory }}/data{{ else }}/proc/konsul{{ end }}
            - name: KONSUL_INSECURE
              value: {{ .Values.insecure | quote }}
            {{- /* Overridden while ACLs are enabled on the servers: until they have them, an agent with ACLs serves nothing. */}}
            - name: KONSUL_ACL_ENABLED
              value: {{ dig "KONSUL_ACL_ENABLED" .Values.acl.enabled $extra | quote }}
            - name: KONSUL_DNS_HOST
              value: {{ dig "KONSUL_DNS_HOST" "0.0.0.0" $extra | quote }}
            - name: KONSUL_RAFT_JOIN_ADDRESSES
              valueFrom:
                configMapKeyRef: { name: {{ include "konsul.name" . }}-forming, key: KONSUL_RAFT_JOIN_ADDRESSES }
            {{- if $isInit }}
            {{- /* client.yaml has an audit log, which would fill the node's disk. */}}
            {{- if not (hasKey $extra "KONSUL_AUDIT_ENABLED") }}
            - { name: KONSUL_AUDIT_ENABLED, value: "false" }
            {{- end }}
            {{- else }}
            - name: KONSUL_RAFT_JOIN_TOKEN_FILE
              value: /etc/konsul/agents/{{ $agents.joinTokenSecret.key }}
            {{- end }}
            {{- if .Values.tls.peers.enabled }}
            - name: KONSUL_RAFT_TLS_ENABLED
              value: "true"
            - name: KONSUL_RAFT_TLS_CA_FILE
              value: /etc/konsul/peers/ca.crt
            - name: KONSUL_RAFT_TLS_CERT_FILE
              value: /etc/konsul/peers/tls.crt
            - name: KONSUL_RAFT_TLS_KEY_FILE
              value: /etc/konsul/peers/tls.key
            {{- end }}
            {{- if $isHttps }}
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
            {{- if and (.Values.checks).allow (not (hasKey $extra "KONSUL_CHECKS_ALLOW")) }}
            - { name: KONSUL_CHECKS_ALLOW, value: {{ join "," .Values.checks.allow | quote }} }
            {{- end }}
            {{- range $name, $value := omit $extra "KONSUL_ACL_ENABLED" "KONSUL_DNS_HOST" }}
            - name: {{ $name }}
              value: {{ $value | quote }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8888
              hostPort: {{ $agents.httpPort }}
            - name: dns
              containerPort: 8600
              hostPort: {{ $agents.dnsPort }}
              protocol: UDP
            - name: dns-tcp
              containerPort: 8600
              hostPort: {{ $agents.dnsPort }}
          # A client agent without a server is live: it responds from its local cache.
          livenessProbe:
            {{- include "konsul.probe" (set $probe "endpoint" "live") | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- include "konsul.probe" (set $probe "endpoint" "ready") | nindent 12 }}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          resources: {{- toYaml $agents.resources | nindent 12 }}
          securityContext: {{- include "konsul.securityContext" . | nindent 12 }}
          volumeMounts:
            {{- if $directory }}
            - { name: data, mountPath: /data }
            {{- end }}
            - name: {{ if $isInit }}init{{ else }}agents{{ end }}
              mountPath: /etc/konsul/{{ if $isInit }}init{{ else }}agents{{ end }}
              readOnly: true
            {{- if .Values.tls.peers.enabled }}
            - name: peers
              mountPath: /etc/konsul/peers
              readOnly: true
            {{- end }}
            {{- if $isHttps }}
            - name: api
              mountPath: /etc/konsul/api
              readOnly: true
            {{- end }}
      volumes:
        {{- with $directory }}
        - name: data
          hostPath: { path: {{ quote . }}, type: DirectoryOrCreate }
        {{- end }}
        {{- if $isHttps }}
        - name: api
          secret:
            secretName: {{ $agents.apiTlsSecret }}
            defaultMode: 0440
        {{- end }}
        {{- if $isInit }}
        {{- include "konsul.initVolume" (dict "root" . "file" "client.yaml") | nindent 8 }}
        {{- else }}
        {{- include "konsul.agentsToken" . | nindent 8 }}
        {{- end }}
        {{- if .Values.tls.peers.enabled }}
        - name: peers
          secret:
            secretName: {{ required "agents.tlsSecret: with tls.peers.enabled, client agents need their own certificate (konsul tls cert create --agent)" $agents.tlsSecret }}
            defaultMode: 0440
        {{- end }}
{{- end }}

{{- if (.Values.agents).enabled }}
{{- $agents := .Values.agents }}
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
          env: {{- include "konsul.agentEnv" . | nindent 12 }}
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

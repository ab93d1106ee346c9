{{- $probe := dict "root" . "isHttps" (not (empty (include "konsul.https" .))) "serverName" (include "konsul.certifiedName" .) }}
{{- $live := include "konsul.probe" (set $probe "endpoint" "live") }}
{{- $ready := include "konsul.probe" (set $probe "endpoint" "ready") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "konsul.name" . }}
  labels: {{- include "konsul.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "konsul.peers" . }}
  replicas: {{ .Values.replicas }}
  # The cluster forms only once all expected servers are running.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
  selector:
    matchLabels: {{- include "konsul.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "konsul.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include (print $.Template.BasePath "/configmap.yaml") . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      automountServiceAccountToken: false
      {{- with ((.Values.backup.continuous).s3).serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # The agent would mistake service link variables such as KONSUL_HTTP_PORT for settings.
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      {{- if ne .Values.antiAffinity "none" }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "konsul.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "konsul.selector" . | nindent 20 }}
          {{- end }}
      {{- end }}
      {{- if .Values.zones.enabled }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "konsul.selector" . | nindent 14 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        # Reports a missing volume, secret or certificate before the agent starts.
        - name: prepare
          image: {{ include "konsul.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, -c]
          args:
            - |
              set -eu
              fail() { echo "$1" >&2; exit 1; }
              mkdir -p /data/konsul && chmod 700 /data/konsul
              [ -w /data/konsul ] || fail "the volume at /data is not writable by user $(id -u): check its fsGroup"
              {{- if (.Values.init).secret }}
              grep -q 'ca_key:' /etc/konsul/init/server.yaml || fail "server.yaml in init.secret is not the one from konsul init"
              # The chart's list replaces the file's.
              set -f
              for name in $(sed -n 's/^  names: \[\(.*\)\]/\1/p' /etc/konsul/init/server.yaml | tr '",' '  '); do
                case ",$KONSUL_AUTO_TLS_NAMES," in *",$name,"*) ;; *) fail "$name is in auto_tls.names of server.yaml: add it to init.names" ;; esac
              done
              {{- else }}
              [ -s "$KONSUL_RAFT_JOIN_TOKEN_FILE" ] || fail "the join token secret is empty or lacks the key in joinToken.key"
              {{- end }}
              for file in "${KONSUL_RAFT_TLS_CA_FILE:-}" "${KONSUL_RAFT_TLS_CERT_FILE:-}" "${KONSUL_RAFT_TLS_KEY_FILE:-}" \
                "${KONSUL_TLS_CA_FILE:-}" "${KONSUL_TLS_CERT_FILE:-}" "${KONSUL_TLS_KEY_FILE:-}"; do
                [ -z "$file" ] || [ -s "$file" ] || fail "$file is missing or empty: check the TLS secret"
              done
          envFrom:
            - configMapRef:
                name: {{ include "konsul.name" . }}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: {{- include "konsul.mounts" . | nindent 12 }}
      containers:
        - name: konsul
          image: {{ include "konsul.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [agent{{ if (.Values.init).secret }}, --config, /etc/konsul/init/server.yaml{{ end }}]
          env:
            - name: KONSUL_RAFT_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KONSUL_RAFT_ADVERTISE_ADDR
              value: $(KONSUL_RAFT_NODE_ID).{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc:7000
            - name: KONSUL_HTTP_ADVERTISE_ADDR
              value: $(KONSUL_RAFT_NODE_ID).{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc:8888
            {{- if .Values.zones.enabled }}
            - name: KONSUL_RAFT_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            {{- end }}
            {{- with .Values.acl.initialTokenSecret }}
            {{- if .name }}
            - name: KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ .name }}
                  key: {{ .key }}
            {{- end }}
            {{- end }}
            {{- if include "konsul.https" . }}
            # For the CLI in this container.
            - name: KONSUL_HTTP_ADDR
              value: https://$(KONSUL_HTTP_ADVERTISE_ADDR)
            - name: KONSUL_CA_CERT
              value: /etc/konsul/api/ca.crt
            {{- end }}
            {{- if .Values.tls.api.requireClientCertificate }}
            - name: KONSUL_CLIENT_CERT
              value: /etc/konsul/api/tls.crt
            - name: KONSUL_CLIENT_KEY
              value: /etc/konsul/api/tls.key
            {{- end }}
          envFrom:
            - configMapRef:
                name: {{ include "konsul.name" . }}
            - configMapRef:
                name: {{ include "konsul.name" . }}-forming
          # Services keep routing to a terminating pod for a few seconds.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
          ports:
            - name: http
              containerPort: 8888
            - name: peers
              containerPort: 7000
            {{- if (.Values.dns).enabled }}
            - { name: dns, containerPort: 8600, protocol: UDP }
            - { name: dns-tcp, containerPort: 8600, protocol: TCP }
            {{- end }}
            {{- if (.Values.etcd).enabled }}
            - { name: etcd, containerPort: 2379 }
            {{- end }}
          # A server that is waiting for its cluster is live. Only a hung one is restarted.
          livenessProbe:
            {{- $live | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- $ready | nindent 12 }}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          startupProbe:
            {{- $live | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: *restricted
          volumeMounts:
            {{- include "konsul.mounts" . | nindent 12 }}
            {{- if include "konsul.backupSources" . }}
            - name: backup-secrets
              mountPath: /etc/konsul/backup
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if (.Values.init).secret }}
        {{- include "konsul.initVolume" (dict "root" . "file" "server.yaml") | nindent 8 }}
        {{- else }}
        - name: join
          secret:
            secretName: {{ include "konsul.tokenSecret" . }}
            defaultMode: 0440
        {{- if (.Values.agents).enabled }}
        {{- include "konsul.agentsToken" . | nindent 8 }}
        {{- end }}
        {{- end }}
        {{- if .Values.tls.peers.enabled }}
        - name: peers
          secret:
            secretName: {{ .Values.tls.peers.secret }}
            defaultMode: 0440
        {{- end }}
        {{- if include "konsul.https" . }}
        {{- include "konsul.apiVolume" . | nindent 8 }}
        {{- end }}
        {{- with include "konsul.backupSources" . }}
        - name: backup-secrets
          projected:
            defaultMode: 0440
            sources: {{- . | trim | nindent 14 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}

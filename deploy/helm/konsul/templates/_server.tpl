{{/* The pod template of the servers. */}}
{{- define "konsul.serverPod" -}}
{{- $probe := dict "root" . "isHttps" (not (empty (include "konsul.https" .))) "serverName" (include "konsul.certifiedName" .) }}
{{- $live := include "konsul.probe" (set $probe "endpoint" "live") }}
{{- if (.Values.livenessProbe).requireRaft }}{{ $live = include "konsul.raftProbe" $probe }}{{ end }}
{{- $ready := include "konsul.probe" (set $probe "endpoint" "ready") -}}
metadata:
  {{- include "konsul.podMetadata" (dict "values" .Values "labels" (include "konsul.labels" .)) | nindent 2 }}
spec:
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  automountServiceAccountToken: false
  {{- with (((.Values.backup).continuous).s3).serviceAccountName }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  # The agent would mistake service link variables such as KONSUL_HTTP_PORT for settings.
  enableServiceLinks: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext: {{- include "konsul.podSecurityContext" . | nindent 4 }}
  {{- with merge (deepCopy (.Values.affinity | default dict)) (include "konsul.antiAffinity" . | fromYaml) }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if (.Values.zones).enabled }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "konsul.selector" . | nindent 10 }}
  {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ . }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  initContainers:
    # Reports a missing volume, secret or certificate before the agent starts, and which cluster a new pod will form or join. It also
    # lets a removed server join again.
    - name: prepare
      image: {{ include "konsul.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/bin/sh, -c]
      args:
        - |
          {{- include "konsul.prepareScript" . | nindent 10 }}
      env: {{- include "konsul.serverEnv" . | nindent 8 }}
      envFrom:
        {{- with .Values.settingsConfigMap }}
        # With a prefix, so that the script can tell the user's settings from the chart's.
        - { prefix: GIVEN_, configMapRef: { name: {{ quote . }} } }
        {{- end }}
        - configMapRef:
            name: {{ include "konsul.name" . }}-forming
      # A pod needs the maximum of its init containers and its containers, so these cost nothing. A quota requires them.
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- include "konsul.securityContext" . | nindent 8 }}
      volumeMounts: {{- include "konsul.mounts" . | nindent 8 }}
  containers:
    - name: konsul
      image: {{ include "konsul.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [agent{{ if (.Values.init).secret }}, --config, /etc/konsul/init/server.yaml{{ end }}]
      {{- /*
      Not in a ConfigMap, so that in a halted rollout an old pod keeps the old settings when its container restarts. A deleted pod
      returns with them only if its ordinal is below the number of old pods that remain, and only while the StatefulSet's strategy is
      RollingUpdate without a rollingUpdate field. So the highest old pod always returns with the new ones.
      */}}
      env: {{- include "konsul.serverEnv" . | nindent 8 }}
      # The last source of a variable wins, and env wins over all of them.
      envFrom:
        {{- with .Values.settingsConfigMap }}
        - configMapRef: { name: {{ quote . }} }
        {{- end }}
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
        {{- $live | nindent 8 }}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        {{- $ready | nindent 8 }}
        {{- /* Not minReadySeconds: Kubernetes 1.34 ignores it with the policy Parallel, and an eviction always does. */}}
        initialDelaySeconds: {{ dig "readinessDelaySeconds" 15 .Values.AsMap }}
        periodSeconds: 5
        timeoutSeconds: 3
        failureThreshold: 2
      startupProbe:
        {{- $live | nindent 8 }}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 150
      resources: {{- toYaml .Values.resources | nindent 8 }}
      securityContext: {{- include "konsul.securityContext" . | nindent 8 }}
      volumeMounts:
        {{- include "konsul.mounts" . | nindent 8 }}
        {{- if include "konsul.backupSources" . }}
        - name: backup-secrets
          mountPath: /etc/konsul/backup
          readOnly: true
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if (.Values.init).secret }}
    {{- include "konsul.initVolume" (dict "root" . "file" "server.yaml") | nindent 4 }}
    {{- else }}
    - name: join
      secret:
        secretName: {{ include "konsul.tokenSecret" . }}
        defaultMode: 0440
    {{- if (.Values.agents).enabled }}
    {{- include "konsul.agentsToken" . | nindent 4 }}
    {{- end }}
    {{- end }}
    {{- if .Values.tls.peers.enabled }}
    - name: peers
      secret:
        secretName: {{ .Values.tls.peers.secret }}
        defaultMode: 0440
    {{- end }}
    {{- if include "konsul.https" . }}
    {{- include "konsul.apiVolume" . | nindent 4 }}
    {{- end }}
    {{- with include "konsul.backupSources" . }}
    - name: backup-secrets
      projected:
        defaultMode: 0440
        sources: {{- . | trim | nindent 10 }}
    {{- end }}
{{- end -}}

{{- define "konsul.antiAffinity" -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "konsul.selector" . | fromYaml)) -}}
{{- if eq .Values.antiAffinity "required" -}}
podAntiAffinity:
  requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
{{- else if eq .Values.antiAffinity "preferred" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $term }} }]
{{- end -}}
{{- end -}}

{{- if .Values.scaleDown.enabled }}
{{- $name := include "konsul.name" . }}
{{- $flags := ternary "" "--ca-cert=/etc/konsul/api/ca.crt" (empty (include "konsul.https" .)) }}
{{- if .Values.tls.api.requireClientCertificate }}
{{- $flags = print $flags " --client-cert=/etc/konsul/api/tls.crt --client-key=/etc/konsul/api/tls.key" }}
{{- end }}
# Makes the surplus servers leave the cluster before the StatefulSet removes their pods.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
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
      containers:
        - name: leave
          image: {{ include "konsul.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, -c]
          args:
            - |
              set -eu
              # One at a time, the highest number first. A leader transfers leadership before it leaves.
              for at in 6 5 4 3 2 1; do
                [ "$at" -ge {{ .Values.replicas }} ] || break
                members=$(konsul cluster peers $FLAGS)
                http=$(echo "$members" | while read -r id _ _ _ _ http _; do [ "$id" != {{ $name }}-$at ] || echo "$http"; done)
                [ -n "$http" ] || continue
                echo "{{ $name }}-$at is leaving" >&2
                # An unreachable server is removed through the others.
                konsul leave --http-addr "{{ include "konsul.scheme" . }}://$http" $FLAGS || konsul cluster leave --node {{ $name }}-$at $FLAGS
              done
          env:
            - name: KONSUL_HTTP_ADDR
              value: {{ include "konsul.apiAddresses" . }}
            - name: FLAGS
              value: {{ $flags | quote }}
            {{- if .Values.acl.enabled }}
            - name: KONSUL_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ required "scaleDown.tokenSecret.name: with acl.enabled, the job needs a cluster:admin token" .Values.scaleDown.tokenSecret.name }}
                  key: {{ .Values.scaleDown.tokenSecret.key }}
            {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          {{- if include "konsul.https" . }}
          volumeMounts:
            - name: api
              mountPath: /etc/konsul/api
              readOnly: true
          {{- end }}
      {{- if include "konsul.https" . }}
      volumes:
        {{- include "konsul.apiVolume" . | nindent 8 }}
      {{- end }}
{{- end }}

{{- $name := include "konsul.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- /* Where the StatefulSet is not visible, as under Argo CD, any upgrade may lower replicas. */}}
{{- $mayLower := or (not $set) (gt (int ($set.spec).replicas) (int .Values.replicas)) }}
{{- $isWanted := or .Values.scaleDown.enabled (not (include "konsul.isOverridden" .)) }}
# Runs before the StatefulSet may lose pods, and fails unless their servers have left the cluster. With scaleDown, it makes them leave.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down
  labels: {{- include "konsul.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if and $mayLower $isWanted }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ ternary 3 0 .Values.scaleDown.enabled }}
  ttlSecondsAfterFinished: 600
  template:
    {{- include "konsul.jobPod" . | nindent 4 }}
      containers:
        - name: leave
          {{- include "konsul.jobContainer" . | nindent 10 }}
          command: [/bin/sh, -c]
          args:
            - |
              set -eu
              fail() { echo "$1. If Helm now reports an operation in progress, roll back to the revision that is running." >&2; exit 1; }
              surplus=$(seq 6 -1 {{ .Values.replicas }})
              {{- if .Values.scaleDown.enabled }}
              if members=$(konsul cluster peers); then
                # One at a time, the highest number first. A leader transfers leadership before it leaves.
                for at in $surplus; do
                  http=$(echo "$members" | while read -r id _ _ _ _ http _; do [ "$id" != {{ $name }}-$at ] || echo "$http"; done)
                  [ -n "$http" ] || continue
                  echo "{{ $name }}-$at is leaving" >&2
                  # An unreachable server is removed through the others.
                  konsul leave --http-addr "{{ include "konsul.scheme" . }}://$http" || konsul cluster leave --node {{ $name }}-$at
                done
                exit
              fi
              {{- end }}
              host() { echo "{{ $name }}-$1.{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc"; }
              ready() { konsul health --ready --http-addr "{{ include "konsul.scheme" . }}://$(host "$1"):8888" > /dev/null 2>&1; }
              getent hosts kubernetes.default.svc > /dev/null || fail "cannot tell which servers exist, because DNS fails"
              is_lower=false
              for at in $surplus; do
                getent hosts "$(host "$at")" > /dev/null || continue
                is_lower=true
                ! ready "$at" || fail "{{ $name }}-$at must leave the cluster first: run konsul leave in its pod"
              done
              $is_lower || exit 0
              # The surplus servers have left or are down, so the others must have a quorum without them.
              for at in $(seq 0 {{ sub .Values.replicas 1 }}); do
                ready "$at" || fail "replicas cannot be lowered while {{ $name }}-$at is not ready"
              done
          env:
            - name: KONSUL_HTTP_ADDR
              value: {{ include "konsul.apiAddresses" . }}
            {{- include "konsul.cliCertificates" . | nindent 12 }}
            {{- if and .Values.scaleDown.enabled .Values.acl.enabled }}
            - name: KONSUL_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ required "scaleDown.tokenSecret.name: with acl.enabled, the job needs a cluster:admin token" .Values.scaleDown.tokenSecret.name }}
                  key: {{ .Values.scaleDown.tokenSecret.key }}
                  # Before Argo CD's first sync, no Secret may exist yet.
                  optional: true
            {{- end }}
          {{- if include "konsul.https" . }}
          volumeMounts:
            - { name: api, mountPath: /etc/konsul/api, readOnly: true }
      volumes:
        {{- include "konsul.apiVolume" . | nindent 8 }}
            optional: true
      {{- end }}

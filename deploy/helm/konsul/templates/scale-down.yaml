{{- define "konsul.scaleDownSpec" -}}
{{- $name := include "konsul.name" . -}}
{{- /* With scaleDown, the job also runs in an upgrade that has the override. */ -}}
{{- $hasJobChecks := include (ternary "konsul.isChecked" "konsul.hasChecks" .Values.scaleDown.enabled) . -}}
containers:
  - name: leave
    {{- include "konsul.jobContainer" . | nindent 4 }}
    command: [/bin/sh, -c]
    args:
      - |
        set -eu
        fail() {
          echo "$1. To skip this check, pass --no-hooks to Helm, or set safetyChecks.enabled=false and scaleDown.enabled=false for Argo CD." >&2
          echo "If Helm now reports an operation in progress, roll back to the revision that is running." >&2
          exit 1
        }
        host() { echo "{{ $name }}-$1.{{ include "konsul.peers" . }}.{{ .Release.Namespace }}.svc"; }
        ready() { konsul health --ready --http-addr "{{ include "konsul.scheme" . }}://$(host "$1"):8888" 2>&1; }
        {{- if $hasJobChecks }}
        {{- include "konsul.jobChecks" . | nindent 8 }}
        {{- end }}
        require_ready() {
          for staying in $(seq 0 {{ sub .Values.replicas 1 }}); do
            ready "$staying" > /dev/null || fail "replicas cannot be lowered while {{ $name }}-$staying is not ready"
          done
        }
        surplus=$(seq 6 -1 {{ .Values.replicas }})
        {{- if .Values.scaleDown.enabled }}
        if members=$(konsul cluster peers); then
          leaving=$(for at in $surplus; do if echo "$members" | grep -q "^{{ $name }}-$at "; then echo "$at"; fi; done)
          [ -z "$leaving" ] || require_ready
          # One at a time, the highest number first. A leader transfers leadership before it leaves.
          for at in $leaving; do
            echo "{{ $name }}-$at is leaving" >&2
            # An unreachable server is removed through the others.
            konsul leave --http-addr "{{ include "konsul.scheme" . }}://$(host "$at"):8888" || konsul cluster leave --node {{ $name }}-$at
          done
          exit
        fi
        {{- end }}
        has_left() {
          # This also passes a pod that never joined. The list counts only if it has the pods' names.
          case "$(konsul cluster peers --addresses --http-addr "{{ include "konsul.scheme" . }}://$(host 0):8888" 2>&1)" in
            *"$(host "$1"):7000"*) ;;
            *"$(host 0):7000"*) return 0 ;;
          esac
          # A server that has left stops, and says so once its container has restarted.
          for _ in 1 2 3 4; do
            case "$(ready "$1")" in *"was removed from the cluster"*) return 0 ;; esac
            sleep 5
          done
          return 1
        }
        is_lower=false
        for at in $surplus; do
          # A pod without an address has no name, and one from kubectl scale is not counted.
          [ "$at" -lt "${REPLICAS:-0}" ] || getent hosts "$(host "$at")" > /dev/null || continue
          is_lower=true
          has_left "$at" || fail "{{ $name }}-$at must leave the cluster first: run konsul leave in its pod, or set scaleDown.enabled if it is down"
        done
        if $is_lower; then require_ready; fi
    env:
      # The hook runs before the ConfigMap changes, so it has the running release's number.
      - name: REPLICAS
        valueFrom: { configMapKeyRef: { name: {{ $name }}-forming, key: KONSUL_RAFT_BOOTSTRAP_EXPECT, optional: true } }
      {{- if $hasJobChecks }}
      {{- include "konsul.factVariables" . | nindent 6 }}
      {{- end }}
      - name: KONSUL_HTTP_ADDR
        value: {{ include "konsul.apiAddresses" . }}
      {{- include "konsul.cliCertificates" . | nindent 6 }}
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
  {{- include "konsul.apiVolume" . | nindent 2 }}
      optional: true
{{- end }}
{{- end -}}

{{- if or .Values.scaleDown.enabled (include "konsul.hasChecks" .) }}
{{- $set := dict }}
{{- if include "konsul.hasChecks" . }}{{ $set = lookup "apps/v1" "StatefulSet" .Release.Namespace (include "konsul.name" .) }}{{ end }}
{{- /* Where the StatefulSet is not visible, as under Argo CD, any upgrade may lower replicas. */}}
{{- $mayLower := or (not $set) (gt (int ($set.spec).replicas) (int .Values.replicas)) }}
{{- $hook := "pre-rollback" }}
{{- if and $mayLower (or .Values.scaleDown.enabled (include "konsul.isChecked" .)) }}{{ $hook = "pre-rollback,pre-upgrade" }}{{ end }}
# Fails if the servers of surplus pods have not left the cluster, or a safety check objects. With scaleDown, it makes them leave.
# Two retries outlast the 30 s for which DNS may keep the former address of a restarted pod.
{{ include "konsul.hookJob" (dict "root" . "name" "scale-down" "hook" $hook "retries" (ternary 3 2 .Values.scaleDown.enabled) "spec" (include "konsul.scaleDownSpec" .)) }}
{{- end }}

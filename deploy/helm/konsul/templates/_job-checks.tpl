{{/*
The checks of _checks.tpl for a rollback and for Argo CD, which cannot use `lookup`. Each revision records these facts in the ConfigMap of
revision.yaml. The job in scale-down.yaml runs before that changes, and compares them with its own.
*/}}
{{- define "konsul.facts" -}}
POD_CHECKSUM: {{ include "konsul.serverPod" . | sha256sum | quote }}
{{- if (.Values.agents).enabled }}
AGENT_DIRECTORY: {{ include "konsul.agentDirectory" . | default "." | clean | quote }}
AGENT_SELECTOR: "{{ range $label, $value := .Values.agents.nodeSelector }}{{ $label }}={{ $value }} {{ end }}"
{{- end }}
{{- end -}}

{{- define "konsul.factVariables" -}}
{{- include "konsul.facts" . | fromYaml | include "konsul.env" }}
{{- range list "POD_CHECKSUM" "AGENT_DIRECTORY" "AGENT_SELECTOR" }}
- name: RUNNING_{{ . }}
  valueFrom: { configMapKeyRef: { name: {{ include "konsul.name" $ }}-revision, key: {{ . }}, optional: true } }
{{- end }}
{{- end -}}

{{/* Shell code. It needs `fail`, `ready` and REPLICAS of the job. */}}
{{- define "konsul.jobChecks" -}}
if [ -n "${RUNNING_AGENT_DIRECTORY:-}" ]; then
  [ -n "${AGENT_DIRECTORY:-}" ] || fail "agents.enabled: without the client agents, the services that are registered at them would leave discovery"
  [ "$RUNNING_AGENT_DIRECTORY" = . ] || [ "$RUNNING_AGENT_DIRECTORY" = "$AGENT_DIRECTORY" ] ||
    fail "agents.dataDirectory: the client agents have their identity and services in $RUNNING_AGENT_DIRECTORY, and could lose them. Set it to ${RUNNING_AGENT_DIRECTORY%/*/*}"
  for label in ${AGENT_SELECTOR:-}; do
    case " ${RUNNING_AGENT_SELECTOR:-}" in *" $label "*) ;; *) fail "agents.nodeSelector: nodes that do not match $label would lose their client agent" ;; esac
  done
fi
{{- if eq .Values.updateStrategy "RollingUpdate" }}
if [ "${RUNNING_POD_CHECKSUM:-$POD_CHECKSUM}" != "$POD_CHECKSUM" ]; then
  staying=$((REPLICAS < {{ .Values.replicas }} ? REPLICAS : {{ .Values.replicas }})) up=0 down=
  for at in $(seq 0 $((staying - 1))); do
    if ready "$at" > /dev/null; then up=$((up + 1)) highest=$at; else down="$down {{ include "konsul.name" . }}-$at"; fi
  done
  # A rollout begins with the highest pod, whatever the state of the others.
  if [ -n "$down" ] && [ "$up" -eq $((staying / 2 + 1)) ] && [ "$highest" -eq $((staying - 1)) ]; then
    fail "This would restart {{ include "konsul.name" . }}-$highest, which the quorum needs, because these servers are not ready:$down"
  fi
fi
{{- end }}
{{- end -}}

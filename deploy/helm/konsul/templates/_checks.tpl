{{/*
Refuses an install or upgrade that would lose the quorum or registrations. The checks read the running release with `lookup`, so they
do nothing in a rollback, or where the chart is only rendered. There the job in scale-down.yaml checks the number of servers.
*/}}
{{- define "konsul.checkUpgrade" -}}
{{- $root := .root -}}
{{- if not (include "konsul.isOverridden" $root) -}}
{{- $set := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (include "konsul.name" $root) -}}
{{- $problems := list (include "konsul.agentsProblem" $root) (include "konsul.joinTokenProblem" $root) -}}
{{- if ($set.spec).replicas -}}
{{- $problems = append $problems (include "konsul.quorumProblem" (dict "root" $root "set" $set "checksum" .checksum)) -}}
{{- else -}}
{{- $problems = append $problems (include "konsul.volumesProblem" $root) -}}
{{- end -}}
{{- if and $root.Release.IsUpgrade (not $set) -}}
{{- $problems = append $problems (include "konsul.nameProblem" $root) -}}
{{- end -}}
{{- with compact $problems -}}
{{- fail (printf "%s\nNothing was changed. To do it anyway, add --set allowUnsafeRevision=%d" (join "\n" .) $root.Release.Revision) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The override names one revision, so that --reuse-values does not turn the checks off permanently. */}}
{{- define "konsul.isOverridden" -}}
{{- if eq (int .Values.allowUnsafeRevision) .Release.Revision }}true{{ end -}}
{{- end -}}

{{- define "konsul.quorumProblem" -}}
{{- $values := .root.Values -}}
{{- $name := include "konsul.name" .root -}}
{{- $running := int .set.spec.replicas -}}
{{- $staying := int (min $running $values.replicas) -}}
{{- $down := list -}}
{{- $surplus := list -}}
{{- range $at := until $running -}}
{{- $pod := printf "%s-%d" $name $at -}}
{{- $isReady := include "konsul.isReady" (lookup "v1" "Pod" $.root.Release.Namespace $pod) -}}
{{- if and (lt $at $staying) (not $isReady) }}{{ $down = append $down $pod }}{{ end -}}
{{- if and (ge $at $staying) $isReady }}{{ $surplus = append $surplus $pod }}{{ end -}}
{{- end -}}
{{- $restarts := and (eq $values.updateStrategy "RollingUpdate") (ne .checksum (dig "metadata" "annotations" "konsul/pod-checksum" "" .set)) -}}
{{- /* A rollout begins with the highest pod, whatever the state of the others. */ -}}
{{- $first := printf "%s-%d" $name (sub $staying 1) -}}
{{- $hasNoTolerance := eq (sub $staying (len $down)) (add1 (div $staying 2)) -}}
{{- if and (lt $staying $running) $down -}}
replicas: cannot be lowered while a server that stays is not ready: {{ join ", " $down }}.
{{- else if and $surplus (not $values.scaleDown.enabled) -}}
replicas: these servers must leave the cluster first: {{ join ", " $surplus }}. Run konsul leave in each and wait until it is not ready, or set scaleDown.enabled.
{{- else if and $restarts $down $hasNoTolerance (not (has $first $down)) -}}
This upgrade would restart {{ $first }}, which the quorum needs, because these servers are not ready: {{ join ", " $down }}. Repair them first, or set updateStrategy=OnDelete and delete their pods.
{{- end -}}
{{- end -}}

{{- define "konsul.isReady" -}}
{{- if not (.metadata).deletionTimestamp -}}
{{- range (.status).conditions }}{{ if and (eq .type "Ready") (eq .status "True") }}true{{ end }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Without running servers, as after an uninstall, their volumes tell how many there were. */}}
{{- define "konsul.volumesProblem" -}}
{{- $claim := printf "data-%s-%d" (include "konsul.name" .) (int .Values.replicas) -}}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim -}}
replicas: the claim {{ $claim }} is of a larger cluster. Set replicas to its size, or delete the claims of servers that have left it.
{{- end -}}
{{- end -}}

{{- define "konsul.nameProblem" -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- $labels := .spec.selector.matchLabels | default dict -}}
{{- if and (eq (get $labels "app.kubernetes.io/name") "konsul") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) -}}
fullnameOverride: the servers are named {{ .metadata.name }}. With another name, they would start an empty cluster on new volumes.
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "konsul.agentsProblem" -}}
{{- if and .Release.IsUpgrade (not (.Values.agents).enabled) -}}
{{- with lookup "apps/v1" "DaemonSet" .Release.Namespace (print (include "konsul.name" .) "-agent") -}}
{{- if eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) "konsul-agent" -}}
agents.enabled: without the client agents, the services that are registered at them would leave discovery.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Old pods mount the Secret too, so a wrong token would not stop at one pod. */}}
{{- define "konsul.joinTokenProblem" -}}
{{- if and .Release.IsUpgrade .Values.joinToken.value (not .Values.joinToken.existingSecret) -}}
{{- $new := splitList "\n" .Values.joinToken.value | compact -}}
{{- with get ((lookup "v1" "Secret" .Release.Namespace (include "konsul.tokenSecret" .)).data | default dict) .Values.joinToken.key -}}
{{- $shared := list -}}
{{- range splitList "\n" (b64dec .) }}{{ if has . $new }}{{ $shared = append $shared . }}{{ end }}{{ end -}}
{{- if not $shared -}}
joinToken.value: a restarted server could not reach the others. To rotate the token, list the old and the new one on separate lines first.
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Refuses an install or upgrade that would lose the quorum or registrations. The checks read the running release with `lookup`, so they
do nothing in a rollback, or where the chart is only rendered. There the job in scale-down.yaml checks, with _job-checks.tpl.

A forbidden lookup fails the rendering. So a kind that the release does not have is read only once its own objects show a reason.
*/}}
{{- define "konsul.checkUpgrade" -}}
{{- $root := .root -}}
{{- if include "konsul.isChecked" $root -}}
{{- $set := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (include "konsul.name" $root) -}}
{{- $problems := list (include "konsul.agentsProblem" (dict "root" $root "set" $set)) (include "konsul.joinTokenProblem" $root) -}}
{{- if ($set.spec).replicas -}}
{{- $problems = append $problems (include "konsul.initProblem" (dict "root" $root "set" $set)) -}}
{{- $problems = append $problems (include "konsul.quorumProblem" (dict "root" $root "set" $set "checksum" .checksum)) -}}
{{- else if or $root.Release.IsUpgrade (lookup "v1" "ConfigMap" $root.Release.Namespace (print (include "konsul.name" $root) "-forming")) -}}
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

{{- define "konsul.hasChecks" -}}
{{- if dig "safetyChecks" "enabled" true .Values.AsMap }}true{{ end -}}
{{- end -}}

{{/* The override names one revision, so that --reuse-values does not turn the checks off permanently. */}}
{{- define "konsul.isChecked" -}}
{{- if ne (int .Values.allowUnsafeRevision) .Release.Revision }}{{ include "konsul.hasChecks" . }}{{ end -}}
{{- end -}}

{{/* A surplus server that is not ready may still be a voter. The job in scale-down.yaml asks it. */}}
{{- define "konsul.quorumProblem" -}}
{{- $values := .root.Values -}}
{{- $name := include "konsul.name" .root -}}
{{- $running := int .set.spec.replicas -}}
{{- $staying := int (min $running $values.replicas) -}}
{{- $restarts := and (eq $values.updateStrategy "RollingUpdate") (ne .checksum (dig "metadata" "annotations" "konsul/pod-checksum" "" .set)) -}}
{{- $status := .set.status | default dict -}}
{{- /* A terminating pod still counts as ready, but in neither revision. */ -}}
{{- $isHealthy := ge (min $status.readyReplicas (max $status.currentReplicas $status.updatedReplicas)) $running -}}
{{- $down := list -}}
{{- $surplus := list -}}
{{- if or $restarts (lt $staying $running) -}}
{{- range $at := until $running -}}
{{- $pod := printf "%s-%d" $name $at -}}
{{- $isReady := $isHealthy -}}
{{- if not $isHealthy }}{{ $isReady = include "konsul.isReady" (lookup "v1" "Pod" $.root.Release.Namespace $pod) }}{{ end -}}
{{- if and (lt $at $staying) (not $isReady) }}{{ $down = append $down $pod }}{{ end -}}
{{- if and (ge $at $staying) $isReady }}{{ $surplus = append $surplus $pod }}{{ end -}}
{{- end -}}
{{- end -}}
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

{{- define "konsul.initProblem" -}}
{{- $had := false -}}
{{- range .set.spec.template.spec.volumes }}{{ if and (eq .name "init") .secret }}{{ $had = true }}{{ end }}{{ end -}}
{{- if ne $had (not (empty (.root.Values.init).secret)) -}}
init.secret: adding or removing it replaces the join tokens, so a restarted server or client agent could not reach the others.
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

{{/* The clusters of one release have different aliases, and an alias is the chart's name. konsul/cluster cannot tell a new name from a new cluster. */}}
{{- define "konsul.nameProblem" -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- $labels := .metadata.labels | default dict -}}
{{- $isOfChart := regexMatch (printf "^%s-[0-9]+[.]" $.Chart.Name) (get $labels "helm.sh/chart") -}}
{{- if and $isOfChart (eq (get $labels "app.kubernetes.io/name") "konsul") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) -}}
fullnameOverride: the servers are named {{ .metadata.name }}. With another name, they would start an empty cluster on new volumes.
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "konsul.agentsProblem" -}}
{{- $root := .root -}}
{{- $agents := $root.Values.agents | default dict -}}
{{- $hadAgents := or (not .set) (eq (dig "metadata" "annotations" "konsul/agents" "" .set) "true") -}}
{{- if and $root.Release.IsUpgrade (or $agents.enabled $hadAgents) -}}
{{- $running := lookup "apps/v1" "DaemonSet" $root.Release.Namespace (print (include "konsul.name" $root) "-agent") -}}
{{- if eq (dig "metadata" "labels" "app.kubernetes.io/name" "" $running) "konsul-agent" -}}
{{- $pod := $running.spec.template.spec -}}
{{- $directory := include "konsul.runningAgentDirectory" $root -}}
{{- $added := list -}}
{{- range $label, $value := $agents.nodeSelector -}}
{{- if ne (toString $value) (dig "nodeSelector" $label "<absent>" $pod) }}{{ $added = append $added $label }}{{ end -}}
{{- end -}}
{{- if not $agents.enabled -}}
agents.enabled: without the client agents, the services that are registered at them would leave discovery.
{{- else if and $directory (ne (clean $directory) (clean (include "konsul.agentDirectory" $root))) -}}
agents.dataDirectory: the client agents have their identity and services in {{ $directory }}, and could lose them.
{{- else if $added -}}
agents.nodeSelector: nodes that do not match {{ join ", " $added }} would lose their client agent, and its services would leave discovery.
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

{{/*
Refuses to guess the type of an exposed Service. ClusterIP would cut its clients off, and the old type without the old annotations can
make a private load balancer public. An explicit type is the override, so safetyChecks does not apply.
*/}}
{{- define "konsul.checkServiceType" -}}
{{- if not .Values.service.type -}}
{{- $service := lookup "v1" "Service" .Release.Namespace (include "konsul.name" .) -}}
{{- $type := dig "spec" "type" "ClusterIP" $service -}}
{{- if ne $type "ClusterIP" -}}
{{- $annotations := omit (dig "metadata" "annotations" dict $service) "meta.helm.sh/release-name" "meta.helm.sh/release-namespace" -}}
{{- fail (printf "service.type: is empty, but the Service %s is a %s with the annotations %s. Nothing was changed. To keep it, set service.type=%s, and put its annotations into service.annotations: without them, a private load balancer can become public. To stop exposing it, set service.type=ClusterIP" $service.metadata.name $type (toJson $annotations) $type) -}}
{{- end -}}
{{- end -}}
{{- end -}}

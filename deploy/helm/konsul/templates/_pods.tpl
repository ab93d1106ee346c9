{{/*
What several kinds of pods share. Defaults of values.yaml are repeated here, because `helm upgrade --reuse-values` takes
those of the earlier chart.
*/}}

{{/* The user's labels and annotations. The chart's labels win, because selectors need them. */}}
{{- define "konsul.podMetadata" -}}
labels: {{- merge (fromYaml .labels) ((.values).podLabels | default dict) | toYaml | nindent 2 }}
{{- with (.values).podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "konsul.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- $given := .Values.podSecurityContext | default (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) -}}
{{- include "konsul.overlay" (list $context $given) -}}
{{- end -}}

{{- define "konsul.securityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "konsul.overlay" (list $context .Values.securityContext) -}}
{{- end -}}

{{/* The first mapping with the fields of the second. A null removes one: Helm leaves that undone in the values of a dependency. */}}
{{- define "konsul.overlay" -}}
{{- $result := first . -}}
{{- range $name, $value := last . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $result $name }}{{ else }}{{ $_ := set $result $name $value }}{{ end -}}
{{- end -}}
{{- toYaml $result -}}
{{- end -}}

{{/* The metadata of a job's pod and the start of its spec. It has none of the servers' labels, so that no Service selects it. */}}
{{- define "konsul.jobPod" -}}
metadata: {{- include "konsul.podMetadata" (dict "values" .Values.jobs "labels" "app.kubernetes.io/name: konsul-job") | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext: {{- include "konsul.podSecurityContext" . | nindent 4 }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/*
A hook that runs where the servers may. `spec` continues its pod's spec. A job's pod template is immutable, so the name changes with
it, for those who apply the output of `helm template` repeatedly.
*/}}
{{- define "konsul.hookJob" -}}
{{- $pod := printf "%s%s" (include "konsul.jobPod" .root) (nindent 2 .spec) -}}
{{- with .root.Values.nodeSelector }}{{ $pod = printf "%s\n  nodeSelector: %s" $pod (toJson .) }}{{ end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "konsul.name" .root }}-{{ .name }}-{{ sha256sum $pod | trunc 8 }}
  labels: {{- include "konsul.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ .retries }}
  ttlSecondsAfterFinished: 600
  template: {{- $pod | nindent 4 }}
{{- end -}}

{{- define "konsul.jobContainer" -}}
{{- $resources := dict "requests" (dict "cpu" "50m" "memory" "128Mi") "limits" (dict "cpu" "1" "memory" "512Mi") -}}
image: {{ include "konsul.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- (.Values.jobs).resources | default $resources | toYaml | nindent 2 }}
securityContext: {{- include "konsul.securityContext" . | nindent 2 }}
{{- end -}}

{{/* The variables with which the CLI calls the servers' API, from the volume `api`. */}}
{{- define "konsul.cliCertificates" -}}
{{- if include "konsul.https" . }}
- { name: KONSUL_CA_CERT, value: /etc/konsul/api/ca.crt }
{{- end }}
{{- if .Values.tls.api.requireClientCertificate }}
- { name: KONSUL_CLIENT_CERT, value: /etc/konsul/api/tls.crt }
- { name: KONSUL_CLIENT_KEY, value: /etc/konsul/api/tls.key }
{{- end }}
{{- end -}}

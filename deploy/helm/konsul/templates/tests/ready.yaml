{{- $name := include "konsul.name" . }}
{{- $metadata := include "konsul.podMetadata" (dict "values" .Values.jobs "labels" "app.kubernetes.io/name: konsul-job") | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
# For `helm test`: the Service and every server are ready, and confirm their state with the leader. It needs no token.
apiVersion: v1
kind: Pod
metadata: {{- merge (dict "name" (print $name "-test") "annotations" $hook) $metadata | toYaml | nindent 2 }}
spec:
  {{- include "konsul.jobSpec" . | nindent 2 }}
  containers:
    - name: test
      {{- include "konsul.jobContainer" . | nindent 6 }}
      command: [/bin/sh, -c]
      args:
        - |
          set -eu
          for url in $(echo "$URLS" | tr , ' '); do
            echo "$url"
            konsul cluster wait --ready --timeout 30s --http-addr "$url"{{ if include "konsul.https" . }} --tls-server-name {{ include "konsul.certifiedName" . }}{{ end }}
          done
      env:
        - name: URLS
          value: {{ include "konsul.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }},{{ include "konsul.apiAddresses" . }}
        {{- include "konsul.cliCertificates" . | nindent 8 }}
      {{- if include "konsul.https" . }}
      volumeMounts:
        - { name: api, mountPath: /etc/konsul/api, readOnly: true }
  volumes:
    {{- include "konsul.apiVolume" . | nindent 4 }}
  {{- end }}

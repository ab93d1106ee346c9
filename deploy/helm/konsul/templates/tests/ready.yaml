{{- define "konsul.testSpec" -}}
containers:
  - name: test
    {{- include "konsul.jobContainer" . | nindent 4 }}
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
        value: {{ include "konsul.scheme" . }}://{{ include "konsul.name" . }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }},{{ include "konsul.apiAddresses" . }}
      {{- include "konsul.cliCertificates" . | nindent 6 }}
    {{- if include "konsul.https" . }}
    volumeMounts:
      - { name: api, mountPath: /etc/konsul/api, readOnly: true }
volumes:
  {{- include "konsul.apiVolume" . | nindent 2 }}
{{- end }}
{{- end -}}

# For `helm test`: the Service and every server are ready, and confirm their state with the leader. It needs no token.
# Not a pod: admission adds tolerations to one, which a second `kubectl apply` could not remove.
{{ include "konsul.hookJob" (dict "root" . "name" "test" "hook" "test" "retries" 0 "spec" (include "konsul.testSpec" .)) }}

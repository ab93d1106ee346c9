{{- if (.Values.backup).enabled }}
{{- $name := include "konsul.name" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "konsul.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  # A job whose pod cannot start never ends, and must not hold up the later runs.
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        {{- include "konsul.jobPod" . | nindent 8 }}
          containers:
            - name: save
              {{- include "konsul.jobContainer" . | nindent 14 }}
              command: [/bin/sh, -c]
              args:
                - |
                  set -eu
                  konsul snapshot save "/backup/{{ $name }}-$(date -u +%Y%m%dT%H%M%SZ).konsul"
                  # The names sort by time. Other files on the claim may begin with the same name.
                  ls /backup/{{ $name }}-{{ repeat 8 "[0-9]" }}T{{ repeat 6 "[0-9]" }}Z.konsul | head -n -{{ .Values.backup.keep }} | xargs -r rm --
              env:
                - name: KONSUL_HTTP_ADDR
                  value: {{ include "konsul.apiAddresses" . }}
                {{- include "konsul.cliCertificates" . | nindent 16 }}
                {{- if .Values.acl.enabled }}
                - name: KONSUL_TOKEN
                  valueFrom:
                    secretKeyRef:
                      name: {{ required "backup.tokenSecret.name: with acl.enabled, the job needs a cluster:backup token" .Values.backup.tokenSecret.name }}
                      key: {{ .Values.backup.tokenSecret.key }}
                {{- end }}
              volumeMounts:
                - name: backup
                  mountPath: /backup
                {{- if include "konsul.https" . }}
                - name: api
                  mountPath: /etc/konsul/api
                  readOnly: true
                {{- end }}
          volumes:
            - name: backup
              persistentVolumeClaim:
                claimName: {{ .Values.backup.claim }}
            {{- if include "konsul.https" . }}
            {{- include "konsul.apiVolume" . | nindent 12 }}
            {{- end }}
{{- end }}

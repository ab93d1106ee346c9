{{/* The settings of continuous backup, as YAML. An empty value sets nothing, so that server.yaml of konsul init can. */}}
{{- define "konsul.backupEnvironment" -}}
{{- include "konsul.checkBackup" . -}}
{{- with (.Values.backup).continuous -}}
{{- $all := dict
  "KONSUL_BACKUP_URL" .url
  "KONSUL_BACKUP_KEY_FILE" (and (.keySecret).name "/etc/konsul/backup/key")
  "KONSUL_BACKUP_KEEP" .keep
  "KONSUL_BACKUP_RESTORE_ON_BOOTSTRAP" (ternary "false" (and .url "true") (eq (toString .restoreOnBootstrap) "false"))
  "KONSUL_BACKUP_S3_ENDPOINT" (.s3).endpoint
  "KONSUL_BACKUP_S3_REGION" (.s3).region
  "KONSUL_BACKUP_S3_CREDENTIALS_FILE" (and ((.s3).credentialsSecret).name "/etc/konsul/backup/credentials")
  "KONSUL_BACKUP_S3_CREDENTIALS" (and (.s3).serviceAccountName "aws")
  "KONSUL_BACKUP_S3_SERVER_SIDE_ENCRYPTION" (.s3).serverSideEncryption
  "KONSUL_BACKUP_S3_KMS_KEY_ID" (.s3).kmsKeyId
  "KONSUL_BACKUP_S3_CA_FILE" (and ((.s3).caSecret).name "/etc/konsul/backup/ca.crt") -}}
{{- range $name, $value := $all }}
{{- if $value }}
{{ $name }}: {{ $value | quote }}
{{- end }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* The Secrets of continuous backup, as the sources of one volume. The default keys are for `helm upgrade --reuse-values`. */}}
{{- define "konsul.backupSources" -}}
{{- with (.Values.backup).continuous -}}
{{- $files := list (list .keySecret "backup.key" "key") (list (.s3).credentialsSecret "credentials" "credentials") (list (.s3).caSecret "ca.crt" "ca.crt") -}}
{{- range $files }}
{{- $secret := first . }}
{{- if ($secret).name }}
- secret:
    name: {{ $secret.name | quote }}
    items: [{ key: {{ $secret.key | default (index . 1) | quote }}, path: {{ last . }} }]
{{- end }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* Rejects values with which the release would look backed up, and is not. */}}
{{- define "konsul.checkBackup" -}}
{{- $hasFile := (.Values.init).secret -}}
{{- with (.Values.backup).continuous -}}
{{- if and (not .url) (not $hasFile) (or (include "konsul.backupSources" $) .keep (.s3).endpoint (.s3).region (.s3).serviceAccountName (.s3).serverSideEncryption (.s3).kmsKeyId) -}}
{{- fail "backup.continuous.url: required, or the other values of backup.continuous have no effect" -}}
{{- end -}}
{{- if and .url (not (.keySecret).name) (not $hasFile) (not (hasKey $.Values.extraEnvironment "KONSUL_BACKUP_ENCRYPT")) -}}
{{- fail "backup.continuous.keySecret.name: required; create the key with konsul backup keygen" -}}
{{- end -}}
{{- if and (.s3).kmsKeyId (not $hasFile) (not (hasPrefix "aws:kms" ((.s3).serverSideEncryption | default ""))) -}}
{{- fail "backup.continuous.s3.kmsKeyId: needs serverSideEncryption aws:kms or aws:kms:dsse" -}}
{{- end -}}
{{- if and (.s3).serviceAccountName ((.s3).credentialsSecret).name -}}
{{- fail "backup.continuous.s3.serviceAccountName: conflicts with credentialsSecret, so set only one" -}}
{{- end -}}
{{- end -}}
{{- end -}}

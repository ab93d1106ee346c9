{{/* The script of the servers' init container. Only a missing volume, secret or certificate makes it fail. */}}
{{- define "konsul.prepareScript" -}}
set -eu
fail() { echo "$1" >&2; exit 1; }
warn() { echo "warning: $1" >&2; }
mkdir -p /data/konsul && chmod 700 /data/konsul
[ -w /data/konsul ] || fail "the volume at /data is not writable by user $(id -u): check its fsGroup"
{{- if (.Values.init).secret }}
grep -q 'ca_key:' /etc/konsul/init/server.yaml || fail "server.yaml in init.secret is not the one from konsul init"
# The chart's list replaces the file's.
set -f
for name in $(sed -n 's/^  names: \[\(.*\)\]/\1/p' /etc/konsul/init/server.yaml | tr '",' '  '); do
  case ",$KONSUL_AUTO_TLS_NAMES," in *",$name,"*) ;; *) fail "$name is in auto_tls.names of server.yaml: add it to init.names" ;; esac
done
{{- else }}
[ -s "$KONSUL_RAFT_JOIN_TOKEN_FILE" ] || fail "the join token secret is empty or lacks the key in joinToken.key"
{{- end }}
for file in "${KONSUL_RAFT_TLS_CA_FILE:-}" "${KONSUL_RAFT_TLS_CERT_FILE:-}" "${KONSUL_RAFT_TLS_KEY_FILE:-}" \
  "${KONSUL_TLS_CA_FILE:-}" "${KONSUL_TLS_CERT_FILE:-}" "${KONSUL_TLS_KEY_FILE:-}"; do
  [ -z "$file" ] || [ -s "$file" ] || fail "$file is missing or empty: check the TLS secret"
done

# Nothing below may keep the server from starting.
set +efu
# A killed command leaves its copy of a backup behind.
mkdir -p -m 700 /data/tmp && find /data/tmp -maxdepth 1 -name 'konsul-input-*' -delete
{{- with .Values.settingsConfigMap }}
{{- range $name, $problem := include "konsul.reservedSettings" $ | fromYaml }}
[ -z "${GIVEN_{{ $name }}+set}" ] || warn "{{ $name }} in the ConfigMap {{ $.Values.settingsConfigMap }} {{ $problem }}"
{{- end }}
{{- end }}
{{ include "konsul.returnScript" . }}
{{ include "konsul.formingScript" . }}
exit 0
{{- end -}}

{{/*
Shell code that lets a removed server join again, as after a scale-up over the claim of a scale-down. Only a new pod runs it, so a server
that has just left stays out when its container restarts. member.json stays, because it keeps the server from forming a second cluster.
It records the removal until the server is admitted, so the copy's name tells whether this removal has been handled.
*/}}
{{- define "konsul.returnScript" -}}
raft=${KONSUL_RAFT_DATA_DIR:-$KONSUL_DATA_DIR/raft}
removed=$(sed -n 's/.*"removed":"\([^"]*\)".*/\1/p' "$KONSUL_DATA_DIR/member.json" 2> /dev/null)
if [ -n "$removed" ] && [ -d "$raft" ]; then
  copy=${raft%/}.removed-$removed
  # The copy replaces that of an earlier removal.
  [ -d "$copy" ] || { rm -rf "${raft%/}".removed-* && mv "$raft" "$copy"; } || exit 0
  echo "$KONSUL_RAFT_NODE_ID was removed from its cluster, and will join it again. Its old log is in $copy, which it no longer needs once it votes"
  exit 0
fi
{{- end -}}

{{/*
Shell code that says which cluster a new pod will form or join. The agent decides that by itself, so this only reports. It uses
nothing that the image of an earlier release lacks, and nothing that depends on replicas.
*/}}
{{- define "konsul.formingScript" -}}
{{- $service := printf "%s.%s.svc" (include "konsul.peers" .) .Release.Namespace -}}
pod=$KONSUL_RAFT_NODE_ID
# extraEnvironment may name a directory that this container lacks.
files=$(ls -A "$KONSUL_DATA_DIR" 2> /dev/null) || exit 0
if [ -n "$files" ]; then
  echo "$pod has data on its volume, and continues with it"
  exit 0
fi

expect=$KONSUL_RAFT_BOOTSTRAP_EXPECT
addresses=$(echo "$KONSUL_RAFT_JOIN_ADDRESSES" | tr , '\n' | awk 'NF && !seen[$1]++ { print $1 }')
count=$(echo "$addresses" | wc -w)
others=$(echo "$addresses" | grep -vxF "$KONSUL_RAFT_ADVERTISE_ADDR")
repair="Set replicas with helm upgrade, which writes the ConfigMap {{ include "konsul.name" . }}-forming"
case $expect in
  1 | 3 | 5 | 7) [ "$count" = "$expect" ] || warn "raft.bootstrap_expect is $expect, but the number of join addresses is $count. $repair" ;;
  *) warn "raft.bootstrap_expect is '$expect' instead of 1, 3, 5 or 7. $repair" ;;
esac
[ "$others" != "$addresses" ] || warn "$pod is not among the join addresses, as after kubectl scale. $repair"
case ${KONSUL_RAFT_BOOTSTRAP:-${GIVEN_KONSUL_RAFT_BOOTSTRAP:-false}} in
  false | 0) ;;
  *) warn "KONSUL_RAFT_BOOTSTRAP is set, but the chart forms the cluster with raft.bootstrap_expect. Remove it" ;;
esac

# The pause comes first, because DNS would cache that the Service has no pod yet.
deadline=$(($(date +%s) + 10))
until sleep 2 && timeout 2 getent hosts {{ $service }} > /dev/null; do
  [ "$(date +%s)" -lt "$deadline" ] && continue
  warn "the Service {{ $service }} does not resolve yet. The server starts anyway, and keeps trying. If that lasts, check the cluster's DNS"
  others=
  break
done

deadline=$(($(date +%s) + 10))
without_leader=
for address in $others; do
  [ "$(date +%s)" -lt "$deadline" ] || break
  case $(timeout -s KILL 3 konsul health --ready --http-addr "{{ include "konsul.scheme" . }}://${address%:*}:8888" 2> /dev/null) in
    ready*)
      echo "$pod has an empty volume, and will join the running cluster of ${address%:*}"
      exit 0 ;;
    *"waiting to form"* | *"does not serve yet"*) ;;
    "not ready"*) without_leader=${address%:*} ;;
  esac
done
if [ -n "$without_leader" ]; then
  echo "$pod has an empty volume, and will join the cluster of $without_leader, which is not ready, once that has a leader"
else
  echo "$pod has an empty volume, and has found no cluster. Unless one of these servers has one, they will form a new cluster of $expect:" $addresses
fi
{{- end -}}

{{/* The variables that the user's ConfigMap should not have, each with the end of a sentence that says why, as YAML. */}}
{{- define "konsul.reservedSettings" -}}
{{- $all := dict "KONSUL_TLS_CLIENT_AUTH" "can make the probes fail: set tls.api.requireClientCertificate instead" -}}
{{- if (.Values.dns).enabled }}{{ $_ := set $all "KONSUL_DNS_PORT" "conflicts with dns.enabled, whose Service expects port 8600" }}{{ end -}}
{{- $names := keys (include "konsul.formingSettings" . | fromYaml) -}}
{{- range include "konsul.serverEnv" . | fromYamlArray }}{{ $names = append $names .name }}{{ end -}}
{{- range $names }}{{ $_ := set $all . "has no effect, because the chart sets it" }}{{ end -}}
{{- toYaml $all -}}
{{- end -}}

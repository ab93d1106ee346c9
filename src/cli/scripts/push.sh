#!/bin/sh
# Installs FILE as the configuration of each host over SSH, and runs systemctl ACTION there. Stops at the first failure.
# A host stays unchanged if its konsul finds FILE invalid, or if FILE would turn its client agent into a server.
# SKIP_CHECKS=1 skips both checks, for a deliberate change of role or a file of the next release.
set -eu
[ $# -ge 3 ] || { echo 'Usage: sh push.sh FILE ACTION HOST...' >&2 && exit 2; }
file=$1 action=$2
shift 2
[ -f "$file" ] && [ -s "$file" ] || { echo "push.sh: $file is missing, empty or not a file" >&2 && exit 2; }

client='^([^#]*[^#[:alnum:]_.-])?(KONSUL_)?client[[:punct:]]?[[:space:]]*[:=][[:space:]]*[[:punct:]]?(true|yes|on)([^[:alnum:]_-]|$)'
# A file without a role is a server's, unless the host's environment makes it a client agent's.
role=none
! LC_ALL=C grep -Eq '^[^#]*(ca_key|bootstrap)' "$file" || role=server
! LC_ALL=C grep -Eiq "$client" "$file" || role=client

# This runs on each host. The role is checked first, so that a server's secrets are never stored on an application host.
remote=$(
  cat <<'END'
set -e
reject() { echo "push.sh: $host was not changed: $1. To install the file anyway, set SKIP_CHECKS=1" >&2 && exit 1; }
is_client() { LC_ALL=C grep -Eiqs "$client" "$1"; }
errors() { sed -n 's/ (line [0-9]*)$//; /^konsul: /p'; }
validate() {
  # An error that matches this pattern is accepted if the present file has it too. The agent skips invalid service files.
  tolerated='^konsul: -: machine.services: .*/'
  # Any error may be false if the agent has settings that the validation cannot see.
  if grep -Eqs '^[[:space:]]*(Environment=.*KONSUL_|EnvironmentFile=|ExecStart=)' /etc/systemd/system/konsul.service.d/*.conf; then
    tolerated=.
  fi
  if grep -qs '^[^#]*KONSUL_' /etc/konsul/environment; then
    # Releases up to 0.10.0 lack the flag.
    if konsul config validate --help | grep -q -e --env-file; then set -- --env-file /etc/konsul/environment; else tolerated=.; fi
  fi
  if said=$(konsul config validate "$@" - 2>&1); then
    printf '%s\n' "$said" | sed -n "s/^-: warning:/push.sh: $host: warning:/p" >&2
    return
  fi
  printf '%s\n' "$said" >&2
  known=$(konsul config validate "$@" - 2>&1 </etc/konsul/konsul.yaml | errors | grep "$tolerated") &&
    ! printf '%s\n' "$said" | errors | grep -qvxF "$known" || reject 'konsul config validate failed there'
  echo "push.sh: $host gets the file anyway, because its present file has the same errors" >&2
}
if [ "$skip" != 1 ] && [ "$role" != client ]; then
  if is_client /etc/konsul/environment; then [ "$role" = none ]; else ! is_client /etc/konsul/konsul.yaml; fi ||
    reject 'it has a client agent, and the file is for a server'
fi
trap 'rm -f /etc/konsul/konsul.yaml.$$' EXIT
trap 'exit 1' HUP INT PIPE TERM
install -o konsul -m 600 /dev/stdin /etc/konsul/konsul.yaml.$$
[ "$skip" = 1 ] || validate < /etc/konsul/konsul.yaml.$$
mv -f /etc/konsul/konsul.yaml.$$ /etc/konsul/konsul.yaml
END
)

for host; do
  ssh "root@$host" "host='$host' role=$role client='$client' skip='${SKIP_CHECKS:-}'
$remote
systemctl $action konsul" <"$file"
done

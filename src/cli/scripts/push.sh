#!/bin/sh
# Installs FILE as the configuration of each host over SSH, and runs systemctl ACTION there. Stops at the first failure.
# A host stays unchanged if its konsul finds FILE invalid, or if FILE would turn its client agent into a server.
# SKIP_CHECKS=1 skips both checks, for a deliberate change of role or a file of the next release.
set -eu
[ $# -ge 3 ] || { echo 'Usage: sh push.sh FILE ACTION HOST...' >&2 && exit 2; }
file=$1 action=$2
shift 2
[ -f "$file" ] && [ -s "$file" ] || { echo "push.sh: $file is missing, empty or not a file" >&2 && exit 2; }

client='^([^#]*[^#[:alnum:]_.-])?(KONSUL_)?client[[:punct:]]?[[:space:]]*[:=][[:space:]]*[[:punct:]]?(true|yes|on)'
role=server
! LC_ALL=C grep -Eiq "$client" "$file" || role=client

# This runs on each host. The role is checked first, so that a server's secrets are never stored on an application host.
remote=$(
  cat <<'END'
set -e
reject() { echo "push.sh: $host was not changed: $1. To install the file anyway, set SKIP_CHECKS=1" >&2 && exit 1; }
is_client() { LC_ALL=C grep -Eiqs "$client" "$1"; }
validate() {
  # Releases up to 0.10.0 lack the flag.
  if [ -f /etc/konsul/environment ] && konsul config validate --help | grep -q -e --env-file; then
    set -- --env-file /etc/konsul/environment
  fi
  said=$(konsul config validate "$@" - 2>&1) || { printf '%s\n' "$said" >&2 && reject 'konsul config validate failed there'; }
}
if [ "$skip" != 1 ] && [ "$role" = server ] && is_client /etc/konsul/konsul.yaml && ! is_client /etc/konsul/environment; then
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

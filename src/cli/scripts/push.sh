#!/bin/sh
# Installs FILE as the configuration of each host over SSH, and runs systemctl ACTION there. Stops at the first failure.
# A host stays unchanged if its konsul finds that FILE cannot start the agent, or if FILE would change its role between server and client agent.
# After a reload that the agent rejects, the host gets its previous file back.
# SKIP_CHECKS=1 skips these checks, for a deliberate change of role or a file of the next release.
set -eu
[ $# -ge 3 ] || { echo 'Usage: sh push.sh FILE ACTION HOST...' >&2 && exit 2; }
file=$1 action=$2
shift 2
[ -f "$file" ] && [ -s "$file" ] || { echo "push.sh: $file is missing, empty or not a file" >&2 && exit 2; }

# Defines is_client FILE, here and on the hosts. In node_meta, which awk removes, "client" is only a label.
is_client=$(
  cat <<'END'
is_client() {
  [ -f "$1" ] && LC_ALL=C awk '
    { $0 = tolower($0); indent = match($0, /[^ ]/) }
    # Skip the lines of a block below node_meta.
    meta_indent && (indent > meta_indent || /^ *(#|- |\r?$)/) { next }
    # Remove a node_meta in braces or brackets. Any other begins a block.
    { gsub(/node_meta[^:]?[ ]*:[ ]*[[{][^]}]*[]}]/, ""); meta_indent = /^[^#]*node_meta/ ? indent : 0 }
    { sub(/node_meta.*/, ""); print }' <"$1" |
    LC_ALL=C grep -Eq '^([^#]*[^#[:alnum:]_.-])?(konsul_)?client[[:punct:]]?[[:space:]]*[:=][[:space:]]*[[:punct:]]?(true|yes|on)([^[:alnum:]_-]|$)'
}
END
)
eval "$is_client"
# A file without a role is a server's, unless the host's environment makes it a client agent's.
role=none
! LC_ALL=C grep -Eq '^[^#]*(ca_key|bootstrap)' "$file" || role=server
! is_client "$file" || role=client

# This runs on each host. The role is checked first, so that a server's secrets are never stored on an application host.
remote=$(
  cat <<'END'
set -e
reject() { echo "push.sh: $host was not changed: $1. To install the file anyway, set SKIP_CHECKS=1" >&2 && exit 1; }
# The data directory tells which role ran last, so a server that got client.yaml by mistake can get its own file back.
was_server() {
  [ -e /var/lib/konsul/has-peer-port ] || return 1
  # A server writes has-peer-port at each start. A client agent writes machine.json once, and the other two at each start.
  for written in /var/lib/konsul/machine.json /var/lib/konsul/services.json /var/lib/konsul/services.log; do
    [ ! -e "$written" ] || [ -n "$(find /var/lib/konsul/has-peer-port -newer "$written")" ] || return 1
  done
}
validate() {
  # The validation misses the settings of drop-ins.
  misses_settings=false
  ! grep -Eqs '^[[:space:]]*(Environment=.*KONSUL_|EnvironmentFile=|ExecStart=)' /etc/systemd/system/konsul.service.d/*.conf ||
    misses_settings=true
  if grep -qs '^[^#]*KONSUL_' /etc/konsul/environment; then set -- --env-file /etc/konsul/environment; fi
  if said=$(konsul config validate "$@" - 2>&1); then
    printf '%s\n' "$said" | sed -n "s/^-: warning:/push.sh: $host: warning:/p" >&2
    return
  fi
  printf '%s\n' "$said" >&2
  harmless='^konsul: -: machine.services: .*/' why='its agent skips invalid service files'
  if $misses_settings && ! konsul config validate "$@" /etc/konsul/konsul.yaml >/dev/null 2>&1 </dev/null; then
    # These words mark the errors for a missing setting.
    harmless="$harmless|: (needs|is missing|set)[ :]|the join addresses" why='its unit may complete it. The validation was incomplete'
  fi
  errors=$(printf '%s\n' "$said" | sed -n '/^konsul: /p')
  if printf '%s\n' "$errors" | grep -Eqv "$harmless"; then reject 'konsul config validate failed there'; fi
  echo "push.sh: $host gets the file anyway, because $why" >&2
}
# Prints the agent's log lines about a reload, or nothing if there are none within ten seconds.
reload() {
  cursor=$(journalctl -u konsul -q -n 1 --show-cursor | sed -n 's/^-- cursor: //p')
  systemctl $action konsul >&2 || return
  outcome() {
    journalctl -u konsul -q -o cat ${cursor:+"--after-cursor=$cursor"} |
      grep -E 'Configuration reloaded|Cannot reload the configuration|Some changed settings need a restart'
  }
  for _ in $(seq 50); do
    ! outcome >/dev/null || break
    sleep 0.2
  done
  # The line about a restart follows the first one.
  sleep 0.2
  outcome || true
}
if [ "$skip" != 1 ] && [ "$role" != client ] && ! was_server; then
  if is_client /etc/konsul/environment; then [ "$role" = none ]; else ! is_client /etc/konsul/konsul.yaml; fi ||
    reject 'it has a client agent, and the file lacks "client: true"'
fi
if [ "$skip" != 1 ] && [ "$role" = client ] && was_server; then reject 'it has a server, and the file has "client: true"'; fi
trap 'rm -f /etc/konsul/konsul.yaml.$$ /etc/konsul/konsul.yaml.$$.old' EXIT
trap 'exit 1' HUP INT PIPE TERM
install -o konsul -m 600 /dev/stdin /etc/konsul/konsul.yaml.$$
[ "$skip" = 1 ] || validate < /etc/konsul/konsul.yaml.$$
case $skip,$action in 1,*) is_reload=false ;; *reload*) is_reload=true ;; *) is_reload=false ;; esac
if $is_reload; then
  [ ! -e /etc/konsul/konsul.yaml ] || cp -a /etc/konsul/konsul.yaml /etc/konsul/konsul.yaml.$$.old
  # A lost connection must not leave a rejected file.
  trap '' HUP PIPE
fi
mv -f /etc/konsul/konsul.yaml.$$ /etc/konsul/konsul.yaml
$is_reload || exec systemctl $action konsul
said=$(reload)
case $said in
  *'Cannot reload'*)
    mv -f /etc/konsul/konsul.yaml.$$.old /etc/konsul/konsul.yaml
    # This ends the report of a rejected reload.
    reload >/dev/null
    printf '%s\n' "$said" >&2
    reject 'its agent rejects the file'
    ;;
  '') echo "push.sh: $host: warning: the journal does not say whether the agent took the file. See konsul cluster status" >&2 ;;
  *) printf '%s\n' "$said" | sed -n "s/.*\(Some changed settings\)/push.sh: $host: \1/p" >&2 ;;
esac
END
)

for host; do
  ssh "root@$host" "host='$host' role=$role action='$action' skip='${SKIP_CHECKS:-}'
$is_client
$remote" <"$file"
done

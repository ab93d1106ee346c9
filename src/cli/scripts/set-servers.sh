#!/bin/sh
# Lists these servers, with the default ports, in the three files of konsul init. FILES is their directory (default: prod).
set -eu
for host in "${@:-}"; do
  printf '%s\n' "$host" | grep -Eqx '[A-Za-z0-9][A-Za-z0-9._-]*|\[[0-9A-Fa-f:.]+\]' && continue
  echo 'Usage: sh set-servers.sh HOST...  (without ports; an IPv6 address in brackets)' >&2 && exit 2
done
cd "${FILES:-prod}"
ls server.yaml client.yaml admin.env >/dev/null
for file in server.yaml client.yaml; do
  grep -q '^  join_addresses: \[.*\]' $file && continue
  echo "Nothing was changed: $file must have join_addresses on one line, as [\"HOST:7000\"]" >&2 && exit 1
done

# GNU's and BSD's sed agree on -i only with a suffix.
edit() { sed -E -i.edited "$2" "$1" && rm "$1.edited"; }

peers=$(printf ', "%s:7000"' "$@") urls=$(printf ',https://%s:8888' "$@")
for file in server.yaml client.yaml; do edit $file "/^  join_addresses:/s/\[.*/[${peers#, }]/"; done
edit server.yaml "s/^(  (bootstrap_expect|min_quorum):).*/\1 $#/"
edit admin.env "/^export KONSUL_HTTP_ADDR=/s|=.*|='${urls#,}'|"

#!/bin/sh
# Lists these servers, with the default ports, in the three files of konsul init. FILES is their directory (default: prod).
set -eu
case "$*" in
  '' | -* | *[!]A-Za-z0-9.:_\ [-]*) echo 'Usage: sh set-servers.sh HOST...  (an IPv6 address in brackets)' >&2 && exit 2 ;;
esac
cd "${FILES:-prod}"
ls server.yaml client.yaml admin.env >/dev/null

# GNU's and BSD's sed agree on -i only with a suffix.
edit() { sed -E -i.edited "$2" "$1" && rm "$1.edited"; }

peers=$(printf ', "%s:7000"' "$@") urls=$(printf ',https://%s:8888' "$@")
for file in server.yaml client.yaml; do edit $file "/^  join_addresses:/s/\[.*/[${peers#, }]/"; done
edit server.yaml "s/^(  (bootstrap_expect|min_quorum):).*/\1 $#/"
edit admin.env "/^export KONSUL_HTTP_ADDR=/s|=.*|='${urls#,}'|"

#!/bin/sh
# Lists these servers in the three files of konsul init, and keeps edited ports. FILES is their directory (default: prod).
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

# Prints the port that LINE has for HOST, or else its first port, or else DEFAULT.
port_of() { # HOST LINE DEFAULT
  printf '%s\n' "${2%%#*}" | tr -s "\"', =/" '\n' | sed 's/]$//' | awk -v host="$1:" -v port="$3" '
    match($0, /:[0-9]+$/) && (!found++ || substr($0, 1, RSTART) == host) { port = substr($0, RSTART + 1) }
    END { print port }'
}

for file in server.yaml client.yaml; do
  line=$(sed -n 's/^  join_addresses: \[//p' $file) peers=
  for host; do peers="$peers, \"$host:$(port_of "$host" "$line" 7000)\""; done
  edit $file "/^  join_addresses:/s/\[.*/[${peers#, }]/"
done
line=$(sed -n '/^export KONSUL_HTTP_ADDR=/p' admin.env) urls=
for host; do urls="$urls,https://$host:$(port_of "$host" "$line" 8888)"; done
edit server.yaml "s/^(  (bootstrap_expect|min_quorum):).*/\1 $#/"
edit admin.env "/^export KONSUL_HTTP_ADDR=/s|=.*|='${urls#,}'|"

#!/bin/sh
# Restarts one agent at a time with FILE, and waits until it is back. It restarts no server that the quorum needs, and
# servers must then reach a failure tolerance of 1.
# API is a server's URL after its restart (default: https://HOST:8888).
set -eu
[ $# -ge 2 ] || { echo 'Usage: sh roll.sh FILE HOST...' >&2 && exit 2; }
file=$1
shift
[ -f "$file" ] && [ -s "$file" ] || { echo "roll.sh: $file is missing, empty or not a file" >&2 && exit 2; }

url_of() {
  case $1 in *:*) set -- "[$1]" ;; esac
  echo "${API:-https://HOST:8888}" | sed "s/HOST/$1/"
}

# Before its restart, a server may be reachable only at KONSUL_HTTP_ADDR.
addresses=$(for host; do url_of "$host"; done | paste -sd , -)${KONSUL_HTTP_ADDR:+,$KONSUL_HTTP_ADDR}

# A cluster that reports no health may need FILE to work again, so that is only a warning.
check_quorum() {
  code=0
  konsul cluster can-stop "$1" --http-addr "$addresses" >&2 || code=$?
  if [ "$code" -gt 1 ]; then
    echo "roll.sh: restarting $1 without knowing whether the quorum needs it" >&2
  elif [ "$code" = 1 ] && ! konsul cluster wait --failure-tolerance 1 --timeout 10s --http-addr "$addresses"; then
    echo "roll.sh: $1 and the hosts after it were not changed. Repair the unhealthy server, or list it first. To restart $1 anyway: sh push.sh $file restart $1" >&2
    exit 1
  fi
}

for host; do
  if grep -q '^client: true' "$file"; then
    sh "$(dirname "$0")/push.sh" "$file" restart "$host"
    ssh "root@$host" 'konsul cluster wait --ready'
  else
    check_quorum "$host"
    sh "$(dirname "$0")/push.sh" "$file" restart "$host"
    konsul cluster wait --failure-tolerance 1 --http-addr "$(url_of "$host")"
  fi
done

#!/bin/sh
# Restarts one agent at a time with FILE, and waits until it is back. Servers must reach a failure tolerance of 1.
# API is a server's URL after its restart (default: https://HOST:8888).
set -eu
[ $# -ge 2 ] || { echo 'Usage: sh roll.sh FILE HOST...' >&2 && exit 2; }
file=$1
shift
for host; do
  sh "$(dirname "$0")/push.sh" "$file" restart "$host"
  if grep -q '^client: true' "$file"; then
    ssh "root@$host" 'konsul cluster wait --ready'
  else
    case $host in *:*) host="[$host]" ;; esac
    konsul cluster wait --failure-tolerance 1 --http-addr "$(echo "${API:-https://HOST:8888}" | sed "s/HOST/$host/")"
  fi
done

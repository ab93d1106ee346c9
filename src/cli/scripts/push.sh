#!/bin/sh
# Installs FILE as the configuration of each host over SSH, and runs systemctl ACTION there. Stops at the first failure.
set -eu
[ $# -ge 3 ] || { echo 'Usage: sh push.sh FILE ACTION HOST...' >&2 && exit 2; }
file=$1 action=$2
shift 2
[ -f "$file" ] && [ -s "$file" ] || { echo "push.sh: $file is missing, empty or not a file" >&2 && exit 2; }
for host; do
  ssh "root@$host" "install -o konsul -m 600 /dev/stdin /etc/konsul/konsul.yaml && systemctl $action konsul" <"$file"
done

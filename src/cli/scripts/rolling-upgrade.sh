#!/usr/bin/env bash
# Upgrades the servers of a cluster one at a time, the leader last, and stops at the first problem. The packages install this script as
# konsul-rolling-upgrade. See docs/rolling-upgrades.md.
set -euo pipefail

usage() {
  cat <<'TEXT'
Usage: konsul-rolling-upgrade --upgrade-cmd COMMAND [options]

  --upgrade-cmd COMMAND   installs the new release on one server and restarts it; {host}, {id} and {url} are replaced
  --rollback-cmd COMMAND  reinstalls the old release; runs for a server that does not recover, or for all with --rollback
  --rollback              roll back: run the rollback command on every server
  --rollback-build FILE   a copy of the old executable, to check that it supports the cluster version
  --node ID=URL           a voter and its HTTP API; repeat for every voter (default: the voters of the cluster at KONSUL_HTTP_ADDR)
  --dry-run               check the cluster and print the plan
  --timeout SECONDS       time for a server to restart and catch up (default: 120)
  --help                  print this help

`konsul` must be in PATH, or KONSUL must name it. With ACLs, KONSUL_TOKEN needs cluster:admin. With HTTPS, KONSUL_CA_CERT names the CA.
Exit codes: 0 all servers are done, 1 stopped at a problem, 2 usage error.

Examples for --upgrade-cmd:
  systemd     ssh {host} 'install -m 755 /tmp/konsul-new /usr/local/bin/konsul && systemctl restart konsul'
  compose     docker-compose -f docker-compose-cluster.yml up -d --no-deps --build {id}
  Kubernetes  kubectl delete pod {id}   (with updateStrategy OnDelete and the new image set)
TEXT
}

konsul=${KONSUL:-konsul}
ids=() urls=()
upgrade='' rollback='' build='' is_rollback=false dry=false timeout=120

usage_error() {
  echo "rolling-upgrade: $1 (see --help)" >&2
  exit 2
}
stop() {
  echo "rolling-upgrade: $1" >&2
  exit 1
}
say() { echo "$(date +%H:%M:%S) $1"; }
warn() { echo "rolling-upgrade: $1" >&2; }

while [ $# -gt 0 ]; do
  case $1 in
    --help | -h) usage && exit 0 ;;
    --rollback) is_rollback=true ;;
    --dry-run) dry=true ;;
    --node | --upgrade-cmd | --rollback-cmd | --rollback-build | --timeout)
      [ $# -ge 2 ] || usage_error "$1 needs a value"
      case $1 in
        --node)
          [[ $2 == ?*=http*://?* ]] || usage_error "--node must be ID=URL: got \"$2\""
          ids+=("${2%%=*}") urls+=("${2#*=}")
          ;;
        --upgrade-cmd) upgrade=$2 ;;
        --rollback-cmd) rollback=$2 ;;
        --rollback-build)
          [ -x "$2" ] || usage_error "--rollback-build must be an executable: got \"$2\""
          build=$2
          ;;
        --timeout)
          [[ $2 =~ ^[1-9][0-9]*$ ]] || usage_error "--timeout must be a number of seconds: got \"$2\""
          timeout=$2
          ;;
      esac
      shift
      ;;
    *) usage_error "unknown option $1" ;;
  esac
  shift
done
[ ${#ids[@]} -gt 0 ] || [ -n "${KONSUL_HTTP_ADDR:-}" ] || usage_error "--node is missing, and KONSUL_HTTP_ADDR is not set. Is admin.env loaded?"
if $is_rollback; then
  [ -n "$rollback" ] || usage_error "--rollback needs --rollback-cmd"
  command=$rollback
else
  [ -n "$upgrade" ] || usage_error "--upgrade-cmd is missing"
  command=$upgrade
fi
command -v "$konsul" >/dev/null || usage_error "$konsul not found: add it to PATH, or set KONSUL"

# The cluster's status as one server sees it, as one line of JSON.
status_of() { "$konsul" cluster status --json --http-addr "$1" 2>/dev/null | tr -d '\n' | sed 's/": */":/g'; }
# The server's own health, with its build and start time.
health_of() { "$konsul" health --json --http-addr "$1" 2>/dev/null | tr -d '\n' | sed 's/": */":/g'; }
field() { sed -n "s/.*\"$1\":\"\\{0,1\\}\\([^\",}]*\\).*/\\1/p" <<<"$2"; }
leader_in() { sed -n 's/.*"leader":{ *"id":"\([^"]*\)".*/\1/p' <<<"$1"; }

# Takes the voters from the cluster, at their advertised addresses, which have a scheme only with HTTPS.
find_voters() {
  local peers voter id address
  peers=$("$konsul" cluster peers --json | tr -d ' \n') || stop "nothing was changed: cannot list the servers"
  while read -r voter; do
    id=$(field id "$voter") address=$(field http_address "$voter")
    [[ $address == *://* ]] || address=http://$address
    # Both become part of a shell command.
    [[ $id =~ ^[[:alnum:]][[:alnum:]._-]*$ && $address =~ ^https?://[[:alnum:][][][:alnum:]._:-]*$ ]] ||
      stop "nothing was changed: $id has no usable ID or HTTP address. Name every voter with --node"
    ids+=("$id") urls+=("$address")
  done < <(grep -o '{[^{}]*"voter":true[^{}]*}' <<<"$peers")
  [ ${#ids[@]} -gt 0 ] || stop "nothing was changed: the cluster lists no voters"
}

# Prints why it is unsafe to restart a server now, or nothing.
cluster_problem() {
  local at status leader='' seen
  for at in "${!ids[@]}"; do
    "$konsul" health --ready --http-addr "${urls[$at]}" >/dev/null 2>&1 || { echo "${ids[$at]} is not ready" && return; }
    status=$(status_of "${urls[$at]}") || true
    [ -n "$status" ] || { echo "${ids[$at]} is unreachable at ${urls[$at]}" && return; }
    seen=$(leader_in "$status")
    [ -n "$seen" ] || { echo "${ids[$at]} has no leader" && return; }
    [ -z "$leader" ] || [ "$leader" = "$seen" ] || { echo "${ids[$at]} follows $seen, others follow $leader" && return; }
    leader=$seen
    [ "$(field voters "$status")" = ${#ids[@]} ] ||
      { echo "the cluster has $(field voters "$status") voters, but --node names ${#ids[@]}" && return; }
    [[ $status == *"\"id\":\"${ids[$at]}\""* ]] || { echo "the cluster has no server ${ids[$at]}" && return; }
  done
  status=$(status_of "${urls[0]}") || true
  seen=$(sed -n 's/.*"state":"\(healthy\|degraded\|unavailable\)".*/\1/p' <<<"$status")
  [ "$seen" = healthy ] || echo "the cluster is ${seen:-in an unknown state}"
}

# Prints why the old release could not rejoin this cluster, or nothing.
rollback_problem() {
  local versions version known=1 supported
  versions=$("$konsul" cluster upgrade --json --http-addr "${urls[0]}" 2>/dev/null | tr -d ' \n') || true
  version=$(field cluster_version "$versions")
  [ -n "$version" ] || { echo "${ids[0]} does not report its cluster version" && return; }
  # If a member supports a higher version than the cluster uses, the upgrade is not finalized, so the old release still fits.
  for supported in $(grep -o '"max":[0-9]*' <<<"$versions" | cut -d: -f2); do [ "$supported" -le "$version" ] || known=$version; done
  [ -z "$build" ] || known=$("$build" version --json | tr -d ' \n' | sed -n 's/.*"cluster":{[^}]*"max":\([0-9]*\).*/\1/p')
  [ "$version" -gt "${known:-1}" ] || return 0
  echo "the cluster is at version $version. You can roll back only to a release that supports this version: name its executable with --rollback-build FILE"
}

leader() { leader_in "$(status_of "${urls[0]}")"; }

unchanged='it was not restarted'

# Prints why the server does not count as restarted since it reported `before`, or nothing. A server that was down cannot be checked.
restart_problem() { # url before
  local now began
  began=$(field started_at "$2")
  [ -n "$began" ] || return 0
  now=$(health_of "$1") || true
  [ -n "$now" ] || { echo "it does not respond to konsul health" && return; }
  [ "$(field started_at "$now")" != "$began" ] || echo "$unchanged"
}

differs='the servers have different data'

# Prints `differs` if a server reports that, or nothing. The server that differs may have exited, so all are asked.
difference() {
  local url
  for url in "${urls[@]}"; do
    [ "$(field data_comparison "$(health_of "$url")")" != different ] || { echo "$differs" && return; }
  done
}

# Prints why the server's data does not count as checked, or nothing. It needs no check if it or its peers cannot compare.
comparison_problem() { # url
  local now
  now=$(health_of "$1") || true
  [ -n "$now" ] || { echo "it does not respond to konsul health" && return; }
  [ "$(field data_comparison "$now")" != pending ] || echo "its data has not been compared with the other servers'"
}

# Waits until the cluster is healthy and, if a server is given, until it has restarted and its data is checked. At a difference or a
# timeout, prints the problem.
wait_until_healthy() { # seconds [url before]
  local deadline=$((SECONDS + $1)) reason
  while true; do
    reason=''
    [ $# -eq 1 ] || reason=$(restart_problem "$2" "$3")
    [ -n "$reason" ] || reason=$(cluster_problem)
    [ -n "$reason" ] || [ $# -eq 1 ] || reason=$(comparison_problem "$2")
    [ -z "$(difference)" ] || { echo "$differs" && return; }
    [ -n "$reason" ] || return 0
    [ $SECONDS -lt $deadline ] || { echo "$reason" && return; }
    sleep 0.2
  done
}

# Warns if a healthy server may not run what the operator intended.
warn_if_unchanged() { # id url before
  local now build
  now=$(health_of "$2") || true
  build="$(field version "$now"), commit $(field commit "$now")"
  [ "$build" != "$(field version "$3"), commit $(field commit "$3")" ] || warn "$1: runs the same build as before: $build"
}

# Retries until another server is the leader. On a timeout, prints the last error.
transfer_leadership() { # id url
  local deadline=$((SECONDS + 15)) output
  until output=$("$konsul" cluster transfer --http-addr "$2" 2>&1) || [ "$(leader)" != "$1" ]; do
    [ $SECONDS -lt $deadline ] || { echo "$output" && return 1; }
    sleep 0.5
  done
}

command_for() { # id url command
  local text=${3//\{id\}/$1} host
  host=$(sed -E 's|^[a-z]+://||; s|/.*||; s|:[0-9]+$||; s|^\[(.*)\]$|\1|' <<<"$2")
  text=${text//\{host\}/$host}
  printf '%s\n' "${text//\{url\}/$2}"
}
run_for() { sh -c "$(command_for "$@")"; }

[ ${#ids[@]} -gt 0 ] || find_voters

# Wait out a brief election or a late heartbeat.
reason=$(wait_until_healthy $((timeout < 10 ? timeout : 10)))
[ -z "$reason" ] || stop "nothing was changed: $reason. The cluster must be healthy before an upgrade or a rollback"
first=$(leader)
[ -n "$first" ] || stop "nothing was changed: ${ids[0]} has lost its leader. Run this again after the election"
order=()
for at in "${!ids[@]}"; do [ "${ids[$at]}" = "$first" ] || order+=("$at"); done
for at in "${!ids[@]}"; do [ "${ids[$at]}" != "$first" ] || order+=("$at"); done

if $is_rollback; then
  reason=$(rollback_problem)
  [ -z "$reason" ] || stop "nothing was changed: $reason"
fi

say "${#ids[@]} voters, all ready; $first leads"
if $dry; then
  for at in "${order[@]}"; do
    [ "${ids[$at]}" != "$first" ] || echo "  ${ids[$at]}: transfers leadership first"
    echo "  ${ids[$at]}: $(command_for "${ids[$at]}" "${urls[$at]}" "$command")"
  done
  say "nothing was done"
  exit 0
fi

for at in "${order[@]}"; do
  id=${ids[$at]} url=${urls[$at]}
  if [ ${#ids[@]} -gt 1 ] && [ "$(leader)" = "$id" ]; then
    say "$id: transfers leadership"
    output=$(transfer_leadership "$id" "$url") || stop "$id could not transfer leadership, and was not changed: $output"
  fi
  before=$(health_of "$url") || true
  [ -n "$before" ] || stop "$id does not respond to konsul health, and was not changed. The servers before it are done"
  say "$id: $(command_for "$id" "$url" "$command")"
  reason=''
  run_for "$id" "$url" "$command" || reason="the command exited with $?"
  [ -n "$reason" ] || reason=$(wait_until_healthy "$timeout" "$url" "$before")
  # The command may have failed because the server exited at a difference.
  [ -z "$reason" ] || [ -z "$(difference)" ] || reason=$differs
  # No rollback here: it repairs no data, and the new release may be the one that is right.
  [ "$reason" != "$differs" ] ||
    stop "$id: $reason. Nothing was rolled back, and the servers after it are unchanged. Follow \"Servers with different data\" in docs/reference/recovery.md"
  # No rollback here: nothing was installed, and the rollback command might install something older than what runs.
  [ "$reason" != "$unchanged" ] || stop "$id: $reason, although the command succeeded. The servers before it are done, and the others are unchanged. Fix the command"
  if [ -n "$reason" ]; then
    if ! $is_rollback && [ -n "$rollback" ]; then
      say "$id: rolling back, because $reason"
      failed=$(health_of "$url") || true
      run_for "$id" "$url" "$rollback" || stop "$id: $reason, and the rollback command exited with $?. Repair this server first"
      left=$(wait_until_healthy "$timeout" "$url" "$failed")
      [ -z "$left" ] || stop "$id: $reason, and after the rollback $left. Repair this server first"
      stop "$id failed to upgrade ($reason) and was rolled back; the servers before it keep the new release. Fix the cause and run this again, or roll back all with --rollback"
    fi
    stop "$id: $reason. The servers before it are done, and the others are unchanged"
  fi
  warn_if_unchanged "$id" "$url" "$before"
  say "$id: back, caught up, all ready"
done
releases=() each=''
for at in "${!ids[@]}"; do
  releases+=("$(field version "$(health_of "${urls[$at]}")")")
  each="$each, ${ids[$at]} runs ${releases[$at]:-an unknown release}"
done
[ "$(printf '%s\n' "${releases[@]}" | sort -u | wc -l)" -eq 1 ] ||
  stop "all servers were restarted, but they run different releases: ${each#, }. Fix the command, and run this again"
say "done; $(leader) leads"
$is_rollback || say "When you are sure, run konsul cluster upgrade finalize. If that raises the cluster version, --rollback no longer works"

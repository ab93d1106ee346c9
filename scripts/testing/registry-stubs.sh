# shellcheck shell=bash
# Stand-ins for the programs that the workflow "Registry" calls. scripts/registry-workflow.test.ts sets the STUB_ variables.
# An image is a file with one line for each architecture, and a chart is its values.yaml. The file "version" is the sources' version.

# Fails for a command that the test has chosen.
works() {
  local pattern
  while read -r pattern; do
    # shellcheck disable=SC2053 # the right side is a pattern
    if [[ "$STUB_JOB $*" == $pattern ]]; then echo "ERROR: 503 Service Unavailable" >&2 && return 1; fi
  done <<<"$STUB_FAILING"
}

local_file() { echo "local_${1//\//_}"; }
remote_file() { echo "$STUB_REGISTRY/${1//\//_}"; }

docker() {
  works docker "$@" || return
  case $* in
    "build --file deploy/Dockerfile --tag "*) echo "linux/$STUB_JOB $(cat version) $STUB_RUN" >"$(local_file "$5")" ;;
    "run "*) test -f "$(local_file "${*: -1}")" ;;
    "exec "*" kv put "*) echo "$7" >"key_$6" ;;
    "exec "*" kv get "*) cat "key_$6" ;;
    "exec "*" cluster wait "* | "logs "*) ;;
    "save --output "*) tar -cf "$3" "$(local_file "$4")" ;;
    "load --input "*) tar -xf "$3" ;;
    "tag "*) cp "$(local_file "$2")" "$(local_file "$3")" ;;
    "login "*) cat >login ;;
    "push "*) grep -q secret login && cp "$(local_file "$2")" "$(remote_file "$2")" ;;
    "buildx imagetools inspect "*) cat "$(remote_file "$4")" 2>/dev/null || { echo "ERROR: $4: not found" >&2 && return 1; } ;;
    "buildx imagetools create --tag "*) for source in "${@:6}"; do cat "$(remote_file "$source")"; done >"$(remote_file "$5")" ;;
    *) return 127 ;;
  esac
}

gh() {
  works gh "$@" && [ -n "$GH_TOKEN" ] && [ -n "$GH_REPO" ] || return
  local tag kind
  while read -r tag kind; do
    case "$kind $*" in
      "draft release view $tag "*) echo true && return ;;
      *" release view $tag "*) echo false && return ;;
      "draft release list"*" --exclude-drafts "* | "pre-release release list"*" --exclude-pre-releases "*) ;;
      *" release list "*) echo "$tag" ;;
    esac
  done <<<"$STUB_RELEASES"
  [ "$2" = list ]
}

git() { echo 0123abc; }

helm() {
  case $1 in
    package) cp "$2/values.yaml" "konsul-$(cat version).tgz" ;;
    template) sed -n "s|^  repository: \(.*\)|image: \1:$(cat version)|p" "$2" ;;
    push) grep -q secret login && cp "$2" "$(remote_file "${3#oci://}/konsul:$(cat version)")" ;;
    *) return 127 ;;
  esac
}

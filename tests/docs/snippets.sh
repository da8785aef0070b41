# The functions that the script of a page calls: see snippets.system.test.ts. `__place` is the block that runs.
__fail() {
  printf '%s: %s\n' "$__place" "$1"
  tail -40 "$2"
  exit 1
}

# Runs a command, which has to succeed. valkey-cli ends with 0 after an error reply too.
__run() {
  eval "$1" >"$__out" 2>&1 || __fail "$1: exit code $?" "$__out"
  if [[ $1 == *valkey-cli* ]] && grep -qE '^(ERR|NOAUTH|NOPERM|WRONG[A-Z]+|MOVED|READONLY|CLUSTERDOWN) ' "$__out"; then
    __fail "$1: an error reply" "$__out"
  fi
}

# Repeats a command until its output contains $2.
__expect() {
  local end=$((SECONDS + 90))
  until eval "$1" >"$__out" 2>&1; [[ $(<"$__out") == *"$2"* ]]; do
    [ $SECONDS -lt $end ] || __fail "$1: never printed '$2'" "$__out"
    sleep 0.2
  done
}

# The nodes of --shards are outside the page's process group, and save when their supervisor is killed. So supervisors
# are stopped in order: nothing may write to the folder while it is removed.
__supervisors=()
trap 'for __pid in "${__supervisors[@]}"; do kill "$__pid" 2>/dev/null && wait "$__pid"; done' EXIT

# Starts a server in the background, and waits until it is ready or has ended well.
__serve() {
  local log end=$((SECONDS + 90)) ready='Ready to accept connections|Sentinel ID is' port=()
  log=$(mktemp "$__out.XXXXXX")
  if [[ " $* " == *' --shards '* ]] || grep -qs '^shards ' "${2:-}"; then ready='Ready: '; fi
  if [[ " $* " != *' --port '* && ! ${2:-} =~ ^(-v|-h|--version|--help)$ ]] && ! grep -qs '^port ' -- "${2:-}"; then
    port=(--port "$__default_port")
  fi
  "$@" "${port[@]}" >"$log" 2>&1 &
  if [[ $ready == 'Ready: ' ]]; then __supervisors+=($!); fi
  until grep -qE "$ready" "$log"; do
    if ! kill -0 $! 2>/dev/null; then
      wait $! || __fail "$*: exit code $?" "$log"
      break
    fi
    [ $SECONDS -lt $end ] || __fail "$*: never ready" "$log"
    sleep 0.05
  done
  cat "$log"
}

# A later -p wins.
valkey-cli() { command valkey-cli -p "$__default_port" "$@"; }
valkey-benchmark() { command valkey-benchmark -p "$__default_port" "$@"; }

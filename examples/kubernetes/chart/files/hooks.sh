# The steps of the chart's jobs. Each takes names of StatefulSets, and can be repeated.
set -euo pipefail
read -ra tls <<<"$TLS"

fail() {
  echo "$*" >&2
  exit 1
}

addresses() { echo "$1"-{0,1,2}."$1-peers.$DOMAIN:7001" | tr ' ' ,; }

run_at() { tgcache-node "${@:2}" --connect "$(addresses "$1")" "${tls[@]}"; }

wait_for_leader() {
  until run_at "$1" cluster status; do
    ((SECONDS < 3600)) || fail "$1 has no leader after an hour: read the logs of its pods"
    sleep 2
  done
}

# A spare may have got a vote, so only the cluster knows whether it can do without a pod.
check_removed() {
  local members
  members=$(run_at "$1" member list)
  echo "$members"
  if grep -q "^$1-$2 " <<<"$members"; then
    fail "$1-$2 is still a member. Run 'tgcache-node member remove $1-$2', and upgrade again"
  fi
  (($(grep -cE '^\S+ +(leader|follower) ' <<<"$members") >= $3)) ||
    fail "$1 has fewer than $3 voters. Run 'tgcache-node member promote', and upgrade again"
}

add_voter() { run_at "$1" member add "$1-$2=$1-$2.$1-peers:17001"; }

enable_shards() { run_at "$1" shard enable a --shared; }

is_shard() {
  local status
  # The exit code is also 1 for a shard that only reports a problem.
  status=$(run_at "$1" shard status --json 2>&1) || true
  case $status in
    *'"self":'*) return 0 ;;
    *'this cluster is no shard'*) return 1 ;;
    *) fail "$status" ;;
  esac
}

disable_shards() {
  if is_shard "$1"; then run_at "$1" shard disable; fi
}

join_shards() {
  local name new=()
  for name; do
    wait_for_leader "$name"
    is_shard "$name" || new+=("$name")
  done
  ((${#new[@]} > 0)) || return 0
  for name in "${new[@]}"; do
    if [[ $name != "$1" ]]; then
      run_at "$1" shard add "$(addresses "$name")"
    elif ((${#new[@]} == $#)); then
      enable_shards "$1"
    else
      fail "The shard a has lost its data. Restore it, or run 'tgcache-node shard repair' at another"
    fi
  done
  run_at "$1" shard rebalance || fail "The shards are added. Run 'tgcache-node shard rebalance'"
}

repair_shards() {
  local name via=()
  for name; do
    wait_for_leader "$name"
    via+=("$name-0.$name-peers.$DOMAIN:7001")
  done
  run_at "$1" shard repair --via "${via[@]:1}"
}

create_monitoring_user() {
  local attempts=0
  wait_for_leader "$1"
  # The service may have no ready pod yet, or a rollout may end the connection.
  until printf '>%s' "$MONITORING_PASSWORD" | REDISCLI_AUTH=$TGCACHE_REQUIREPASS \
    redis-cli -e -x -h "$1.$DOMAIN" -p 7001 "${tls[@]}" acl setuser monitoring on +info resetpass; do
    ((++attempts < 30)) || fail 'The user for monitoring could not be created'
    sleep 2
  done
}

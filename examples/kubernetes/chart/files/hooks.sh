# The steps of the chart's jobs. Each takes names of StatefulSets, and can be repeated.
set -euo pipefail
read -ra tls <<<"$TLS"

fail() {
  echo "$*" >&2
  exit 1
}

addresses() { echo "$1"-{0,1,2}."$1-peers.$DOMAIN:7001" | tr ' ' ,; }

run_at() { tgcache-node "${@:2}" --connect "$(addresses "$1")" "${tls[@]}"; }

# Sends a command of Redis to any node that answers, and tries again during a rollout. The last
# argument may be a password, so it does not appear among those of a process.
send() {
  local attempt
  wait_for_leader "$1" >/dev/null
  for attempt in {0..29}; do
    printf %s "${!#}" | REDISCLI_AUTH=$TGCACHE_REQUIREPASS timeout 30 \
      redis-cli -e -x -h "$1-$((attempt % 3)).$1-peers.$DOMAIN" -p 7001 "${tls[@]}" "${@:2:$#-2}" && return
    sleep 1
  done
  fail "$1 did not accept '$2 $3 $4'"
}

wait_for_leader() {
  until run_at "$1" cluster status; do
    ((SECONDS < 3600)) || fail "Could not reach a leader of $1 within an hour: read the logs of its pods"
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

# Succeeds if each prefix in the second list begins with one from the first. Commas
# separate prefixes, as spaces do.
covers() {
  local wide narrow wides narrows
  read -ra wides <<<"${1//,/ }"
  read -ra narrows <<<"${2//,/ }"
  for narrow in "${narrows[@]}"; do
    for wide in "${wides[@]}"; do [[ $narrow != "$wide"* ]] || continue 2; done
    return 1
  done
}

# CONFIG SET may have changed a setting, so only the cluster knows whether a new value evicts keys.
check_evictions() {
  local now new news evicts=''
  now=$(send "$1" config get "$2" | sed -n 2p)
  case $2 in
    maxmemory | maxkeys) (($3 == 0 || (now > 0 && $3 >= now))) || evicts=yes ;;
    maxmemory-policy)
      case $now,${3,,} in
        *,noeviction | volatile-*,volatile-* | reloadable-*,reloadable-*) ;;
        noeviction,* | volatile-* | reloadable-*) evicts=yes ;;
      esac
      ;;
    evict-prefixes) covers "$now" "$3" || evicts=yes ;;
    evictable-queues)
      read -ra news <<<"${3//,/ }"
      for new in "${news[@]}"; do [[ " $now " == *" $new "* ]] || evicts=yes; done
      ;;
    keep-prefixes) covers "$3" "$now" || evicts=yes ;;
  esac
  [[ -z $evicts ]] ||
    fail "$2 is '$now' in $1, so '$3' may evict keys. To accept that, ${4:-set allowLessMemory}"
}

# The nodes apply a value that a rollback changes. DEPLOYED has the values of the current revision,
# so a rollback that changes none of them doesn't need a running cluster.
check_rollback() {
  grep -qxF -- "$2 $3" <<<"${DEPLOYED:-}" || check_evictions "$@" 'roll back with --no-hooks'
}

# An upgrade sets its values with CONFIG SET before it restarts the pods. If its rollout then failed,
# a majority still has the earlier values in its configuration, and restarts wouldn't apply them.
# If they can't be set now, such as a maxmemory that needs the earlier memory, the restarts do.
set_rolled_back() {
  local name=$1 words=() pod
  shift
  while (($# > 0)); do
    grep -qxF -- "$1 $2" <<<"${DEPLOYED_SETTINGS:-$1 $2}" || words+=("$1" "$2")
    shift 2
  done
  ((${#words[@]} > 0)) || return 0
  for pod in "$name"-{0,1,2}; do
    REDISCLI_AUTH=$TGCACHE_REQUIREPASS timeout 30 \
      redis-cli -e -h "$pod.$name-peers.$DOMAIN" -p 7001 "${tls[@]}" config set "${words[@]}" && return
  done
  echo "$name did not accept 'config set ${words[*]}'. Check these settings after the rollback" >&2
}

set_shared() { send "$1" config set "${@:2}"; }

add_voter() { run_at "$1" member add "$1-$2=$1-$2.$1-peers:17001"; }

enable_shards() { run_at "$1" shard enable a --shared; }

# Leaves the report in `status`.
is_shard() {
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

# Repairs the shards that were restored, and adds those that are new.
join_shards() {
  local name new=() restored=() via=() shards=()
  for name; do
    wait_for_leader "$name"
    if ! is_shard "$name"; then
      new+=("$name")
    else
      via+=("$name-0.$name-peers.$DOMAIN:7001")
      if [[ $name == "$1" ]]; then shards+=(a); else shards+=("${name##*-}"); fi
      [[ ! $status =~ \"isRestored\":\ ?true ]] || restored+=("$name")
    fi
  done
  if [[ ${new[0]:-} == "$1" ]] && ((${#new[@]} < $#)); then
    fail "The shard a has lost its data. Restore it, or run 'tgcache-node shard repair' at another"
  fi
  if ((${#restored[@]} > 0)); then run_at "$1" shard repair --via "${via[@]}" --shards "${shards[@]}"; fi
  ((${#new[@]} > 0)) || return 0
  for name in "${new[@]}"; do
    if [[ $name == "$1" ]]; then
      enable_shards "$1"
    else
      # The pod template has the shard's name, but some pods may not have restarted yet.
      run_at "$1" shard add "$(addresses "$name")" --allow-unnamed
    fi
  done
  run_at "$1" shard rebalance || fail "The shards are added. Run 'tgcache-node shard rebalance'"
}

create_monitoring_user() { send "$1" acl setuser monitoring on +info resetpass ">$MONITORING_PASSWORD"; }

# Downloads the backup for restore-from. Only the first node of a new cluster reads it.
set -euo pipefail
read -ra tls <<<"$TLS"
[[ $POD == *-0 ]] || exit 0
if tgcache-node cluster status --connect "$NODES" "${tls[@]}" &>/dev/null; then
  echo 'The cluster has a leader, so nothing is restored'
  exit 0
fi
for file in $FILES; do
  source=$BACKUP_REMOTE/$BACKUP/$file
  # An object store takes a missing file for an empty folder, which rclone copies without an error.
  if ! rclone copyto "$source" "/scratch/restore/$file" || [[ ! -f /scratch/restore/$file ]]; then
    # A node that has data must start anyway. One that needs the backup exits, and says so.
    echo "$source could not be downloaded. Delete this pod to try again" >&2
    break
  fi
done

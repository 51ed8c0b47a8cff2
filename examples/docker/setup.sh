#!/bin/sh
# Creates .env with the project's name and the two passwords. See README.md.
set -eu
cd "$(dirname "$0")"

refuse() {
  echo "setup.sh: $1" >&2
  exit 1
}

if [ -e .env ] || [ -L .env ]; then
  echo 'Keeping the existing .env'
  exit 0
fi

# Succeeds if Docker has one of this file's volumes or containers in the given project.
is_installed() {
  for volume in $own_volumes; do
    if echo "$all_volumes" | grep -qxF "${1}_$volume"; then return 0; fi
  done
  containers=$(docker ps --all --quiet --filter "label=com.docker.compose.project=$1" \
    --filter label=com.docker.compose.service=n1) || exit 1
  [ -n "$containers" ]
}

config=$(docker compose config)
own_volumes=$(docker compose config --volumes)
all_volumes=$(docker volume ls --quiet)
name=$(printf '%s\n' "$config" | sed -n 's/^name: //p')
[ -n "$name" ] || refuse "Compose doesn't report the project's name: upgrade it"

# Volumes are named after their project, so renaming an installation would start it without its
# data. Any name other than the default, which is this directory's, was chosen by the user.
if [ "$name" = docker ]; then
  if ! is_installed docker; then
    name=tgcache
  elif is_installed tgcache; then
    refuse "both 'docker' and 'tgcache' are installed: create .env yourself, as README.md describes"
  fi
fi

case $TGCACHE_REQUIREPASS$TGCACHE_CLUSTER_SECRET in
  *[\'\\]*) refuse 'a password contains a single quote or a backslash: create .env yourself, as README.md describes' ;;
esac

umask 077
set -C
cat >.env <<END
# Don't change the name, because Compose finds the volumes by it.
COMPOSE_PROJECT_NAME=$name
TGCACHE_REQUIREPASS='$TGCACHE_REQUIREPASS'
TGCACHE_CLUSTER_SECRET='$TGCACHE_CLUSTER_SECRET'
END
echo "Created .env for the project '$name'"

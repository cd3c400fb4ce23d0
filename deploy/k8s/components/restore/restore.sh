#!/bin/sh
# Starts a coordinator of a cluster that is restored from a backup. The arguments are those of `naru coordinator`.
set -euf
# Process 1 receives SIGTERM only if it has a handler.
trap 'exit 143' TERM
first=naru-coordinator-1.naru-coordinators

if [ "$POD_NUMBER" = 1 ]; then
  # The command refuses a cluster that has data, unless the same command has restored it. /tmp is read-only.
  # shellcheck disable=SC2086
  TMPDIR=/data naru backup restore $RESTORE_ARGUMENTS "$@"
elif [ ! -e /data/joined-restore ]; then
  if [ -e /data/coordinator ]; then
    echo "This volume has the metadata of a cluster. Remove the component restore, or use a new namespace." >&2
    exit 1
  fi
  # Two empty coordinators would elect a leader, with which the brokers would start an empty cluster.
  echo "Waiting until $first has restored the metadata."
  until node -e "net.connect(2181, '$first', process.exit); setTimeout(process.exit, 5000, 1)" 2> /dev/null; do
    sleep 2
  done
  touch /data/joined-restore
fi
exec naru coordinator "$@"

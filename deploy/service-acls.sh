#!/usr/bin/env bash
# Grants the user of Connect's workers or of the schema registry its default ACLs. A user that already has an ACL for a
# topic receives only Describe on the cluster. docs/connect/deployment.md lists them.
set -euo pipefail
user=${1:-}
if [[ $user != connect && $user != schema-registry ]]; then
  echo 'usage: service-acls.sh connect|schema-registry --bootstrap-server HOST:PORT --command-config FILE' >&2
  exit 2
fi
shift
bin=$(dirname "$(readlink -f "$0")")/../bin

existing=$("$bin/kafka-acls.sh" "$@" --list --principal "User:$user")
allow=("$bin/kafka-acls.sh" "$@" --add --allow-principal "User:$user")
# The services need this to ask the brokers for the permissions of their users.
of_cluster=$(sed -n '/resourceType=CLUSTER/,/^ *$/p' <<< "$existing")
[[ $of_cluster == *operation=DESCRIBE,* ]] || "${allow[@]}" --operation Describe --cluster
[[ $existing != *resourceType=TOPIC* ]] || exit 0

# The topics come last, so that the next run completes an interrupted one.
"${allow[@]}" --operation All --resource-pattern-type prefixed --group "$user-" --transactional-id "$user-"
if [[ $user == connect ]]; then topic='*'; else topic=_schemas; fi
"${allow[@]}" --operation Create --operation Read --operation Write --operation DescribeConfigs --topic "$topic"

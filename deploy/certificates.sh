#!/usr/bin/env bash
# Creates, renews and checks the certificates of a cluster's nodes with `naru certificates`. See --help.
set -euo pipefail
[[ ${1:-} != -h ]] || set -- --help
exec "$(dirname "$(readlink -f "$0")")/../bin/naru" certificates "$@"

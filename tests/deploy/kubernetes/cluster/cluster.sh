#!/usr/bin/env bash
# A Kubernetes with three nodes, for tests. It has its own network, mount and PID namespaces and its own cgroups, has
# no route to the outside, and changes no setting of the machine. It needs root and cgroup v1.
#
#   install                       installs Kubernetes, etcd and CoreDNS from conda-forge
#   build BASE TAG ARCHIVE ARG…   runs `buildah build ARG…` on the root directory BASE, and writes the image to ARCHIVE
#   up [IPv6], down               starts and deletes the cluster, which outlives its caller
#   load ARCHIVE                  imports an image into every node, because nothing can be pulled
#   volumes [SIZE]                replaces all volumes with empty ones. A volume with a SIZE is a tmpfs
#   hub COMMAND…                  runs a command with kubectl, the cluster's DNS, and routes to all pods and Services
#   node N COMMAND…               runs a command on node-N
#   stop-node N, start-node N     crashes a node, and starts it unless it is running
#
# All components share one administrator's token, and the kubelets accept anyone. Never connect these namespaces to a
# network. NetworkPolicies are accepted but not enforced.
# shellcheck source-path=SCRIPTDIR
set -euo pipefail

self=$(readlink -f "$0")
cache=${NARU_KUBE_CACHE:-${TMPDIR:-/tmp}/naru-kubernetes}
state=$cache/run
nodes=(1 2 3)
path=$cache/env/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# No proxy, credential or kubeconfig of the caller reaches a component.
clean_environment=(env -i "PATH=$path" "HOME=$state" "KUBECONFIG=$state/kubeconfig" "NARU_KUBE_CACHE=$cache")

source "${self%/*}/isolation.bash"
source "${self%/*}/addresses.bash"
source "${self%/*}/images.bash"
source "${self%/*}/control-plane.bash"
source "${self%/*}/node.bash"
source "${self%/*}/volumes.bash"

fail() {
  echo "cluster.sh: $*" >&2
  exit 1
}

# await SECONDS MESSAGE COMMAND…
await() {
  local end=$((SECONDS + $1)) message=$2
  until "${@:3}" > /dev/null 2>&1; do
    ((SECONDS < end)) || fail "$message"
    sleep 0.5
  done
}

daemon() {
  "$@" >> "$state/log/$(hostname)-$1.log" 2>&1 &
}

install() {
  # The version is pinned to one that works with the containerd of Debian 12 and with cgroup v1.
  [ -x "$cache/env/bin/coredns" ] || micromamba create --yes --quiet --prefix "$cache/env" --channel conda-forge \
    kubernetes-{server,node,client}=1.34 etcd coredns
  [ -f "$cache/pause.tar" ] || offline build_pause_image
}

up() {
  [ ! -e "$state" ] || fail 'a cluster exists already; run "down" first'
  [ -d /sys/fs/cgroup/memory ] || fail 'only cgroup v1 is supported'
  mkdir -p "$cache"
  mkdir -m 700 "$state" "$state/log"
  cd "$state"
  trap 'cp -rT "$state/log" "$cache/failed-start"; echo "The logs are in $cache/failed-start." >&2; down' EXIT
  touch "${1:-IPv4}"
  choose_addresses
  create_cgroups
  start_control_plane
  local n
  for n in "${nodes[@]}"; do start_node "$n"; done
  for n in "${nodes[@]}"; do
    await 120 "node-$n is not ready" hub kubectl wait --for=condition=Ready "node/node-$n"
  done
  await 120 'the controllers do not start' hub kubectl get serviceaccount default
  trap - EXIT
}

# The end of the hub's first process ends all other processes, and with them all mounts and links.
down() {
  if is_running; then kill -KILL "$(cat "$state/pid")"; fi
  remove_cgroups
  cd /
  rm -rf --one-file-system "$state"
}

choose_addresses
case ${1:-} in
  install | up | down | load | volumes | hub | node | start-node | stop-node) "${1/-/_}" "${@:2}" ;;
  build) offline build_image "${@:2}" ;;
  # The script calls itself to run a function in other namespaces.
  call) "${@:2}" ;;
  *)
    sed -n '2,/^# network/s/^# \{0,1\}//p' "$self"
    exit 2
    ;;
esac

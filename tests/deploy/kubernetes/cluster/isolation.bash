# The namespaces and cgroups that separate the cluster from the machine. The namespaces of the hub contain the control
# plane and the namespaces of the nodes. The hub also stands for the network outside Kubernetes.

new_namespaces=(unshare --net --mount --pid --uts --ipc --fork --mount-proc --kill-child)

# The process id may have been reused, so the command line must name the file too.
is_running() {
  [ -f "$state/pid" ] && grep -qsF "$state/pid" "/proc/$(cat "$state/pid")/cmdline"
}

hub() {
  is_running || fail 'no cluster is running'
  nsenter --target "$(pgrep --oldest --parent "$(cat "$state/pid")")" --net --mount --pid --uts --ipc --wdns="$PWD" \
    env PATH="$cache/env/bin:$PATH:$path" KUBECONFIG="$state/kubeconfig" KUBECACHEDIR="$state/cache" "$@"
}

node() { hub "$self" call enter_node "$@"; }

enter_node() {
  local first
  first=$(pgrep --oldest --parent "$(cat "$state/node-$1/pid")") || fail "node-$1 is not running"
  exec nsenter --target "$first" --all "${@:2}"
}

# Runs a function without a network.
offline() { "${new_namespaces[@]}" "${clean_environment[@]}" "$self" call "$@"; }

# The first process of a PID namespace must stay, and must collect the processes that have lost their parents.
stay() {
  while true; do
    sleep 3600 &
    wait $!
  done
}

# The cluster's cgroups lie below those of the caller in every hierarchy, so the caller's limits still apply.
create_cgroups() {
  local name own group
  while IFS=: read -r _ name own; do
    name=${name#name=}
    name=${name:-unified}
    [ -d "/sys/fs/cgroup/$name" ] || continue
    group=/sys/fs/cgroup/$name${own%/}/naru-kubernetes-$$
    echo "$name $group" >> "$state/cgroups"
    create_cgroup "$group"
    [ ! -f "$group/cpu.shares" ] || echo "${NARU_KUBE_CPU_SHARES:-2048}" > "$group/cpu.shares"
  done < /proc/self/cgroup
}

create_cgroup() {
  local file
  mkdir -p "$1"
  for file in cpuset.cpus cpuset.mems; do
    [ ! -f "$1/$file" ] || cat "$1/../$file" > "$1/$file"
  done
}

join_cgroups() {
  local group
  while read -r _ group; do
    create_cgroup "$group/$1"
    echo $$ > "$group/$1/cgroup.procs"
  done < "$state/cgroups"
}

remove_cgroups() {
  local group
  [ -f "$state/cgroups" ] || return 0
  while read -r _ group; do
    [ ! -d "$group" ] || await 60 "$group is still in use" find "$group" -depth -type d -delete
  done < "$state/cgroups"
}

# Shows a node only its own cgroups, and makes all settings of the kernel read-only, except for those of its network.
confine_node() {
  local name group setting file
  mount -t tmpfs naru /run
  mkdir /run/cgroup
  mount -t tmpfs naru /run/cgroup
  while read -r name group; do
    mkdir "/run/cgroup/$name"
    mount --bind "$group/node-$1" "/run/cgroup/$name"
  done < "$state/cgroups"
  umount --recursive /sys
  mount -t sysfs -o ro sysfs /sys
  mount --move /run/cgroup /sys/fs/cgroup

  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  # A kubelet changes these settings of the whole machine unless it reads these values, so it reads plain files.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=/run/setting-${setting//\//-}
    echo "${setting#*=}" > "$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done

  mount --bind /dev/null /dev/kmsg
  mount --bind "$state/node-$1/lib" /var/lib
  mount --bind "$state/node-$1/log" /var/log
  mount --make-rshared /
}

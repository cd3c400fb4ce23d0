#!/bin/sh
# Starts a Debian host with systemd in the namespaces of the caller, or starts it again; runs until the host is off.
# usage: start-host.sh IMAGE FOLDER NAME ADDRESS GATEWAY [FILE …]
#   IMAGE    the root directory of which the host gets a copy (copied on write)
#   FOLDER   has the host's own root directory, its `hosts` file and `authorized_keys`
#   FILE     cgroup.procs of the control groups in which the host runs
set -eu
image=$1 folder=$2 name=$3 address=$4 gateway=$5
shift 5

if [ ! -d "$folder/root" ]; then
  mkdir "$folder/root" "$folder/changes" "$folder/work"
  mount -t overlay -o "lowerdir=$image,upperdir=$folder/changes,workdir=$folder/work" naru "$folder/root"
  echo "$name" > "$folder/root/etc/hostname"
  cp "$folder/hosts" "$folder/root/etc/hosts"
  install -d -o 1000 -g 1000 -m 700 "$folder/root/home/admin/.ssh"
  install -o 1000 -g 1000 -m 600 "$folder/authorized_keys" "$folder/root/home/admin/.ssh/"
fi
if [ ! -e "/run/netns/$name" ]; then
  ip netns add "$name"
  # The name of an interface has at most 15 characters.
  ip link add "${name%%.*}" master hosts type veth peer name host0 netns "$name"
  ip link set "${name%%.*}" up
  ip -n "$name" link set lo up
  ip -n "$name" address add "$address/24" dev host0
  ip -n "$name" link set host0 up
  # This route is unused. Ansible derives the host's address from the interface with the default route.
  ip -n "$name" route add default via "$gateway"
fi

# Without separate control groups, the services of different hosts would share their groups.
for processes in "$@"; do echo 0 > "$processes"; done
echo $$ > "$folder/pid"
exec systemd-nspawn --boot --directory="$folder/root" --machine="$name" --register=no --keep-unit \
  --network-namespace-path="/run/netns/$name" --console=read-only > "$folder/console.txt" 2>&1

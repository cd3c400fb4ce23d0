#!/bin/sh
# container.sh FOLDER REPOSITORY COMMAND …: runs the command as the first process of a container. The caller creates the
# namespaces. FOLDER has the contents of volumes and files: data, settings, secrets, hosts.
#
# As the manifests demand, the root file system is read-only, and the user is not root and cannot gain privileges.
set -e
folder=$1 repository=$2
shift 2
root=$folder/root
user=10001

mount --make-rprivate /
mount -t tmpfs root "$root"
for path in /usr /bin /lib /lib64; do
  if [ -L "$path" ]; then
    cp -P "$path" "$root$path"
  elif [ -d "$path" ]; then
    mkdir "$root$path"
    mount --bind "$path" "$root$path"
    mount -o remount,bind,ro "$root$path"
  fi
done

mkdir -p "$root/opt/naru" "$root/etc/naru" "$root/run/secrets" "$root/data" "$root/proc" "$root/dev" "$root/tmp"
mount --bind "$repository" "$root/opt/naru"
mount -o remount,bind,ro "$root/opt/naru"
mount --bind "$folder/settings" "$root/etc/naru"
mount -o remount,bind,ro "$root/etc/naru"
mount --bind "$folder/secrets" "$root/run/secrets"
mount -o remount,bind,ro "$root/run/secrets"
touch "$root/etc/hosts"
mount --bind "$folder/hosts" "$root/etc/hosts"
mount --bind "$folder/data" "$root/data"
mount -t proc proc "$root/proc"
for device in null urandom; do
  touch "$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
mkdir "$root/dev/shm"
mount -t tmpfs shm "$root/dev/shm"
mount -o remount,ro "$root"

# The group of the volume, as fsGroup sets it. Container runtimes also give the output to the user.
chgrp "$user" "$folder/data"
chmod 2775 "$folder/data"
chown "$user" /proc/self/fd/1 /proc/self/fd/2
export PATH=/opt/naru/bin:/opt/naru/node_modules/.bin:/usr/sbin:/usr/bin:/bin
# Container runtimes take this from the image's user.
export HOME=/data
# A change of the user clears the signal that kills this process when its parent exits.
exec chroot "$root" setpriv --reuid="$user" --regid="$user" --groups="$user" \
  --no-new-privs --bounding-set=-all --inh-caps=-all --pdeathsig=KILL "$@"

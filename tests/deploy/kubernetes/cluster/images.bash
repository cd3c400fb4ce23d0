# Images. Buildah runs offline, and its store is a tmpfs that ends with the build.

builder() { buildah --root /var/lib/images --runroot /run/buildah --storage-driver overlay "$@"; }

hide_stores_of_machine() {
  local folder
  for folder in /run /var/lib /var/cache; do mount -t tmpfs naru $folder; done
}

# save IMAGE TAG ARCHIVE
save() {
  rm -f "$3.partial"
  builder push --quiet "$1" "docker-archive:$3.partial:$2"
  mv "$3.partial" "$3"
}

# The process that holds the namespaces of a pod.
build_pause_image() {
  hide_stores_of_machine
  builder from --name pause scratch
  builder copy --quiet pause /usr/bin/catatonit /pause
  builder config --entrypoint '["/pause", "-P"]' pause
  builder commit --quiet pause localhost/pause
  save localhost/pause localhost/pause:1 "$cache/pause.tar"
}

build_image() {
  local base=$1 tag=$2 archive=$3
  hide_stores_of_machine
  builder from --name base scratch
  builder copy --quiet base "$base" /
  # With a fixed time, all images share this layer.
  builder commit --quiet --rm --timestamp 0 base localhost/base
  builder build --isolation chroot --pull-never --format docker --build-arg BASE=localhost/base \
    --tag localhost/built "${@:4}"
  save localhost/built "$tag" "$archive"
}

load() {
  local n marker
  for n in "${nodes[@]}"; do
    marker=$state/node-$n/loaded-$(stat --format %i-%Y "$1")
    [ -e "$marker" ] || node "$n" ctr --namespace k8s.io images import "$(readlink -f "$1")"
    touch "$marker"
  done
}

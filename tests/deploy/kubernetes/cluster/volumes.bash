# Local volumes, which stay on their node. Kubernetes does not reuse a volume that a claim has released.

volumes() {
  local n
  hub kubectl delete persistentvolumes --selector test-volume --wait=false
  {
    cat << END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
    for n in "${nodes[@]}"; do node "$n" "$self" call replace_disks "$n" "${1:-}"; done
  } | hub kubectl apply --server-side --filename -
}

# Runs on a node, and prints the PersistentVolumes of its new disks.
replace_disks() {
  local n=$1 size=$2 disk
  # This command would otherwise see the /var/lib of the machine if the node is still starting.
  await 60 "node-$n does not start" test -f /run/kubelet.yaml
  umount --quiet /var/lib/volumes/* 2> /dev/null || true
  rm -rf /var/lib/volumes
  for disk in /var/lib/volumes/"node-$n-$EPOCHSECONDS"-{1..8}; do
    mkdir -p "$disk"
    [ -z "$size" ] || mount -t tmpfs -o "size=$size,mode=755" naru "$disk"
    # A new file system has this directory, which only root can read.
    mkdir -m 700 "$disk/lost+found"
    cat << END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: ${disk##*/}, labels: {test-volume: ""}}
spec:
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: $disk}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-$n]}]}]
END
  done
}

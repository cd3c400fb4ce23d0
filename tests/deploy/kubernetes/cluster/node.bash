# A node: containerd, the kubelet and kube-proxy. The argument of each function is the number of the node.

start_node() {
  [ ! -e "$state/node-$1/pid" ] || return 0
  mkdir -p "$state/node-$1"/{lib,log}
  hub "${clean_environment[@]}" setsid --fork "$self" call create_node "$1" >> "$state/log/node-$1.log" 2>&1 < /dev/null
  await 60 "node-$1 does not start" hub "$self" call connect_node "$1"
}

# The files of the node stay, including those that were only in the page cache.
stop_node() {
  hub kill -KILL "$(cat "$state/node-$1/pid")"
  hub ip link delete "node$1" 2> /dev/null || true
  rm "$state/node-$1/pid"
}

create_node() {
  join_cgroups "node-$1"
  echo $$ > "$state/node-$1/pid"
  exec "${new_namespaces[@]}" --cgroup "$self" call run_node "$1"
}

connect_node() {
  local pid
  pid=$(cat "$state/node-$1/pid")
  # The namespaces exist once unshare has a child.
  pgrep --parent "$pid"
  ip link add "node$1" type veth peer name eth0 netns "$pid"
  ip link set "node$1" master lan up
  ip route replace "$(pods_of "$1")" via "$(address_of "$1")"
}

run_node() {
  hostname "node-$1"
  confine_node "$1"
  add_routes "$1"
  write_node_settings "$1"
  daemon containerd --config /run/containerd.toml
  await 120 'containerd does not start' ctr --namespace k8s.io images import "$cache/pause.tar"
  daemon kubelet --config /run/kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$(address_of "$1")" \
    --node-labels "topology.kubernetes.io/zone=zone-$1"
  daemon kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr "$pods" \
    --conntrack-max-per-core 0 --oom-score-adj "$(cat /proc/self/oom_score_adj)"
  stay
}

# There is no default route. Packets for the address of a deleted pod are dropped, as with Calico.
add_routes() {
  local other
  enable_routing
  await 60 'the node has no link' ip link set eth0 up
  ip address add "$(address_of "$1")/$lan_bits" dev eth0
  ip route add "$services" dev eth0
  ip route add blackhole "$(pods_of "$1")"
  for other in "${nodes[@]}"; do
    [ "$other" = "$1" ] || ip route add "$(pods_of "$other")" via "$(address_of "$other")"
  done
}

# No OOM score is lowered and no limit is raised, so CAP_SYS_RESOURCE is not needed.
write_node_settings() {
  mkdir /run/cni
  cat > /run/cni/10.conflist << END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "$(pods_of "$1")", "routes": [{"dst": "$all_addresses"}]}}
]}
END
  cat > /run/containerd.toml << END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "/run/cni" }
END
  cat > /run/kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: ["$hub_address"]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: $(cat /proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
makeIPTablesUtilChains: false
volumePluginDir: /run/flex
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi, nodefs.available: 200Mi, imagefs.available: 200Mi}
END
}

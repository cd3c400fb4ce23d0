# etcd, the API server, the controllers, the scheduler and CoreDNS, which run in the hub.

start_control_plane() {
  write_credentials
  write_dns_settings
  "${clean_environment[@]}" setsid --fork "$self" call create_hub "$state/pid" > log/hub.log 2>&1 < /dev/null
  await 250 'the control plane does not start' test -f ready
}

create_hub() {
  join_cgroups hub
  echo $$ > "$1"
  exec "${new_namespaces[@]}" "$self" call run_hub "$1"
}

run_hub() {
  hostname hub
  mount -t tmpfs naru /run
  mount --bind "$state/resolv.conf" /etc/resolv.conf
  enable_routing
  # A bridge without an address of its own takes that of a port, which would change when a node crashes.
  ip link add lan address 02:00:00:00:00:01 type bridge
  ip address add "$hub_address/$lan_bits" dev lan
  ip link set lan up
  ip route add "$services" via "$(address_of 1)"

  daemon etcd --data-dir "$state/etcd" --unsafe-no-fsync --log-level warn --listen-peer-urls http://127.0.0.1:2380 \
    --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
  daemon kube-apiserver --etcd-servers=http://127.0.0.1:2379 \
    --bind-address="$hub_address" --advertise-address="$hub_address" --service-cluster-ip-range="$services" \
    --tls-cert-file="$state/api.crt" --tls-private-key-file="$state/api.key" \
    --token-auth-file="$state/tokens.csv" --authorization-mode=RBAC --service-account-issuer="https://$hub_host" \
    --service-account-key-file="$state/api.key" --service-account-signing-key-file="$state/api.key" \
    --kubelet-preferred-address-types=InternalIP --feature-gates=PodTopologyLabelsAdmission=true
  await 240 'the API server does not start' kubectl get --raw /readyz
  daemon kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
    --service-account-private-key-file="$state/api.key" --root-ca-file="$state/api.crt" \
    --flex-volume-plugin-dir=/run/flex
  daemon kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
  daemon coredns -conf "$state/Corefile"
  touch "$state/ready"
  stay
}

write_credentials() {
  local token
  openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=api -keyout api.key -out api.crt \
    -addext "subjectAltName=IP:$hub_address,IP:$api_service" 2> /dev/null
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" > tokens.csv
  cat > kubeconfig << END
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
users: [{name: admin, user: {token: "$token"}}]
clusters: [{name: test, cluster: {server: "https://$hub_host:6443", certificate-authority: "$state/api.crt"}}]
END
}

# Tests add names below example.com to the file "hosts". No query is forwarded.
write_dns_settings() {
  local ttl=${NARU_KUBE_DNS_TTL:-30}
  printf 'nameserver %s\nsearch cluster.local\n' "$hub_address" > resolv.conf
  touch hosts
  cat > Corefile << END
cluster.local in-addr.arpa {
  bind $hub_address
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $state/kubeconfig
    ttl $ttl
  }
  cache $ttl
}
example.com {
  bind $hub_address
  hosts $state/hosts
}
. {
  bind $hub_address
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
}

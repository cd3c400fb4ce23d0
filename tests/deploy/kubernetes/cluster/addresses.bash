# The addresses of the cluster, which has either only IPv4 or only IPv6.

choose_addresses() {
  if [ -e "$state/IPv6" ]; then
    lan=fd00:200:: lan_bits=64 hub_host='[fd00:200::1]' all_addresses=fd00::/16
    services=fd00:96::/112 api_service=fd00:96::1 pods=fd00:244::/32 pods_of_node=fd00:244:N::/64
  else
    lan=10.200.0. lan_bits=24 hub_host=10.200.0.1 all_addresses=10.0.0.0/8
    services=10.96.0.0/16 api_service=10.96.0.1 pods=10.244.0.0/16 pods_of_node=10.244.N.0/24
  fi
  hub_address=${lan}1
}

address_of() { echo "${lan}1$1"; }
pods_of() { echo "${pods_of_node/N/$1}"; }

# These settings belong to the network namespace of the caller.
enable_routing() {
  ip link set lo up
  echo 1 > /proc/sys/net/ipv4/ip_forward
  [ -e "$state/IPv6" ] || return 0
  echo 1 > /proc/sys/net/ipv6/conf/all/forwarding
  # An address would otherwise be unusable until the kernel has searched the network for a duplicate.
  echo 0 | tee /proc/sys/net/ipv6/conf/*/accept_dad > /dev/null
}

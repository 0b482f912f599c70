#!/bin/bash
# A Kubernetes cluster with real kubelets, containerd and runc, sealed in namespaces. It exists only while one command runs.
#
#   kubelets.sh prepare               checks this machine, and downloads the programs and the nodes' root
#   kubelets.sh run IMAGE COMMAND…    starts a control plane, runs the command beside it, and removes everything
#
# The command gets the administrator's directory as BUSBW_KUBELETS, and may call:
#
#   kubelets.sh start gpu-N MACHINE   starts a node with the fake hardware in MACHINE, and the archive IMAGE as registry.example/busbw:1
#   kubelets.sh on gpu-N COMMAND…     runs a command on that node
#
# A kubelet changes its machine. So each node has network, mount, PID, IPC, UTS and cgroup namespaces that are not this machine's,
# cgroups below the caller's, its own root and /dev, a read-only /proc/sys and /sys, no route outside, and no eviction. No kubelet
# starts before verify_node has confirmed all that.
#
# The nodes share one PID namespace, because the fake libibverbs reaches its peer by process ID. Every pod must use hostNetwork:
# there is no CNI plugin and no kube-proxy.
set -euo pipefail
self=$(realpath "$0")
here=$(dirname "$self")
cache=$(realpath -m "$here/../../../.cache")
tools=$cache/kubernetes own=$cache/kubelets state=$cache/kubelets/state
export PATH=$tools/bin:$own/dns/bin:$PATH:/usr/sbin:/sbin KUBECONFIG=$state/work/admin.conf
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids)
namespaces=(net mnt pid ipc uts cgroup)
no_eviction='evictionHard: {memory.available: 0%, nodefs.available: 0%, nodefs.inodesFree: 0%, imagefs.available: 0%}'

fail() {
  echo "kubelets.sh: $*" >&2
  exit 1
}

await() {
  local _
  for _ in $(seq 300); do
    "$@" >/dev/null 2>&1 && return 0 # in a trap, a bare return has the status from before the trap
    sleep 1
  done
  fail "no success after 5 minutes: $*"
}

cgroup_of() { echo "/sys/fs/cgroup/$1$(sed -n "s/^[0-9]*:$1://p" /proc/self/cgroup)"; }

check_machine() {
  local program c
  [ "$(id -u)" = 0 ] || fail "real kubelets need root"
  for program in micromamba mmdebstrap ip gcc openssl unshare nsenter setpriv flock; do
    command -v $program >/dev/null || fail "real kubelets need $program"
  done
  for c in "${controllers[@]}"; do
    grep -q "^[0-9]*:$c:" /proc/self/cgroup || fail "kubelets can be confined only with cgroup v1 and a hierarchy for $c alone"
    [ -w "$(cgroup_of "$c")" ] || fail "kubelets cannot be confined: $(cgroup_of "$c") is not writable"
  done
  unshare --net --mount --pid --ipc --uts --cgroup --fork true || fail "kubelets cannot be confined: this machine refuses new namespaces"
}

prepare() {
  local mirror
  check_machine
  "$here/fetch.sh" "$tools"
  [ -x "$own/dns/bin/coredns" ] || micromamba create --yes --quiet --prefix "$own/dns" --channel conda-forge coredns
  [ ! -d "$own/root" ] || return 0
  mirror=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages' | grep -m1 -E '/debian/?$') ||
    fail "containerd comes from Debian's archive, and this machine's apt knows no mirror of it (…/debian)"
  rm -rf --one-file-system "$own/root.new"
  mmdebstrap --quiet --variant=essential --dpkgopt=force-unsafe-io --include=containerd,runc,iproute2,mount,jq,busybox-static \
    trixie "$own/root.new" "$mirror"
  mv "$own/root.new" "$own/root"
}

# write_image NAME USER ENTRYPOINT [PROGRAM] writes the archive of registry.example/NAME:1, with busybox and the program.
write_image() {
  local d=$state/image applet library
  mkdir -p "$d/root/bin"
  cp "$own/root/usr/bin/busybox" "${@:4}" "$d/root/bin"
  for library in $(ldd /bin/sh | grep -o '/[^ ]*'); do install -D "$library" "$d/root$library"; done # kubectl needs the loader
  for applet in sh sed grep; do ln -s busybox "$d/root/bin/$applet"; done
  tar -C "$d/root" -cf "$d/layer.tar" .
  cat >"$d/config.json" <<JSON
{"architecture": "$(dpkg --print-architecture)", "os": "linux", "config": {"User": "$2", "Entrypoint": $3, "Env": ["PATH=/bin"]},
"rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <"$d/layer.tar" | cut -c-64)"]}}
JSON
  echo '[{"Config": "config.json", "RepoTags": ["registry.example/'"$1"':1"], "Layers": ["layer.tar"]}]' >"$d/manifest.json"
  tar -C "$d" -cf "$state/$1.tar" manifest.json config.json layer.tar
  rm -r "$d"
}

# join NAME RECORD moves this shell into a new cgroup below its own, for each controller, and records their paths and inodes.
join() {
  local c d
  for c in "${controllers[@]}"; do
    d=$(cgroup_of "$c")/$1
    echo "$d" >>"$state/$2.cgroups"
    mkdir "$d"
    stat -c "$c %d:%i" "$d" >>"$state/$2.inodes"
    if [ "$c" = cpuset ]; then
      cat "$d/../cpuset.cpus" >"$d/cpuset.cpus"
      cat "$d/../cpuset.mems" >"$d/cpuset.mems"
    fi
    echo 0 >"$d/cgroup.procs"
  done
}

# seal ROOT gives a root its /proc, /sys and cgroups. The kubelet writes six sysctls unless they have its values, so it sees copies.
seal() {
  local c s
  mount -t proc proc "$1/proc"
  mount --bind -o ro "$1/proc/sys" "$1/proc/sys"
  for s in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    [ -e "$state/sysctl.${s#*=}" ] || echo "${s#*=}" >"$state/sysctl.${s#*=}"
    mount --bind -o ro "$state/sysctl.${s#*=}" "$1/proc/sys/${s%=*}"
  done
  mount -t sysfs sysfs "$1/sys"
  mount -o remount,bind,ro "$1/sys"
  mount -t tmpfs cgroups "$1/sys/fs/cgroup"
  for c in "${controllers[@]}"; do
    mkdir "$1/sys/fs/cgroup/$c"
    mount -t cgroup -o "$c" cgroup "$1/sys/fs/cgroup/$c"
  done
}

verify_namespaces() {
  local n
  [ -s "$state/outside" ] || fail "this works only within kubelets.sh run"
  for n in "${namespaces[@]}"; do
    ! grep -qxF "$(readlink "/proc/self/ns/$n")" "$state/outside" || fail "not confined: the $n namespace is the machine's"
  done
}

# verify_seal RECORD only looks: it writes and sends nothing.
verify_seal() {
  local c others
  verify_namespaces
  for c in "${controllers[@]}"; do
    grep -qxF "$(stat -c "$c %d:%i" "/sys/fs/cgroup/$c")" "$state/$1.inodes" || fail "not confined: /sys/fs/cgroup/$c is not the subtree"
  done
  [ -e /proc/sys/kernel/hostname ] && [ ! -w /proc/sys/kernel/hostname ] || fail "not confined: /proc/sys is writable"
  [ -e /sys/kernel ] && [ ! -w /sys/kernel ] || fail "not confined: /sys is writable"
  others=$({ ip -4 route && ip -6 route; } | sed -E '/^(10\.88\.0\.0\/24|10\.96\.0\.0\/24|fe80::\/64) /d')
  [ -z "$others" ] || fail "not confined: there is a route outside: $others"
}

# verify_node NODE ROOT, where ROOT is the device and inode of the node's directory.
verify_node() {
  verify_seal "$1"
  [ "$(stat -c %d:%i /)" = "$2" ] && [ -z "$(ls -A /old)" ] || fail "not confined: the node sees the machine's root"
  [ "$(findmnt -no SOURCE,FSTYPE --raw /dev)" = "dev tmpfs" ] && [ -z "$(find /dev -type b)" ] || fail "not confined: /dev is the machine's"
  grep -qxF "$no_eviction" /etc/kubelet.yaml || fail "not confined: the kubelet may evict"
  echo "$1 is confined"
}

# remove ends the namespaces, whose mounts and processes end with them, and removes the cgroups and files.
remove() {
  local d
  if [ "${sealed:-}" ]; then
    kill -KILL "$sealed" 2>/dev/null || true
    wait "$sealed" 2>/dev/null || true
  fi
  if [ -e "$state/control.cgroups" ]; then
    while read -r d; do
      await sh -c '[ ! -d "$0" ] || find "$0" -depth -type d -exec rmdir {} +' "$d"
    done <"$state/control.cgroups"
  fi
  rm -rf --one-file-system "$state"
}

run() {
  local n status=0 signals=(HUP INT QUIT PIPE TERM)
  sealed=
  check_machine
  [ -d "$own/root" ] || fail "run kubelets.sh prepare first"
  exec 9>"$own/lock"
  flock --nonblock 9 || fail "another cluster is running in $own"
  remove # what a run left that was killed outright
  trap "trap '' ${signals[*]}; remove" EXIT
  trap 'exit 1' "${signals[@]}"
  mkdir -p "$state"/{fabric,work}
  for n in "${namespaces[@]}"; do readlink "/proc/self/ns/$n"; done >"$state/outside"
  cp "$1" "$state/busbw.tar"
  write_image pause 65535 '["/bin/busybox", "sleep", "2000000000"]'
  write_image kubectl 1001 '["/bin/kubectl"]' "$tools/bin/kubectl"
  (
    join "busbw-kubelets-$$" control
    exec setpriv --pdeathsig KILL setsid nice unshare --mount --net --pid --ipc --uts --cgroup --fork --kill-child "$self" control "${@:2}"
  ) </dev/null 9>&- &
  sealed=$!
  wait $sealed || status=$?
  sealed=
  [ $status = 0 ] || tail -n 4 "$state"/*.log "$state"/gpu-*/var/log/containerd.log 2>/dev/null | cut -c-300
  exit $status
}

# control is the first process of the namespaces. When it ends, the kernel ends all others.
control() {
  local address
  verify_namespaces
  [ $$ = 1 ] || fail "control must be the first process of its namespaces"
  unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
  seal ""
  ip link set lo up
  ip link add br0 up type bridge
  for address in 10.88.0.254/24 10.96.0.1/32 10.96.0.10/32; do ip address add $address dev br0; done
  verify_seal control
  pushd "$state" >/dev/null
  start_control_plane
  popd >/dev/null
  BUSBW_KUBELETS=$state/work BUSBW_KUBERNETES=$tools/bin "$@" &
  wait $!
}

# The API server has the address of its Service itself. The timeouts are long, because the machine may be busy.
start_control_plane() {
  local token
  token=$(openssl rand -hex 16)
  openssl genrsa -out accounts.key 2048
  echo "$token,admin,admin,system:masters" >tokens.csv
  etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
    --listen-peer-urls http://127.0.0.1:2380 >etcd.log 2>&1 &
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 10.96.0.1 --advertise-address 10.96.0.1 --secure-port 443 \
    --endpoint-reconciler-type none --cert-dir certs --token-auth-file tokens.csv --authorization-mode RBAC --allow-privileged \
    --kubelet-preferred-address-types InternalIP --service-cluster-ip-range 10.96.0.0/24 \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file accounts.key \
    --service-account-signing-key-file accounts.key >apiserver.log 2>&1 &
  await test -s certs/apiserver.key
  install -m 600 /dev/stdin "$KUBECONFIG" <<YAML
apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
users: [{name: u, user: {token: '$token'}}]
clusters: [{name: c, cluster: {server: 'https://10.96.0.1', certificate-authority-data: $(base64 -w0 certs/apiserver.crt)}}]
YAML
  await kubectl --cache-dir cache get --raw /readyz
  kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false --root-ca-file certs/apiserver.crt \
    --node-monitor-grace-period 10m >controllers.log 2>&1 &
  kube-scheduler --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false >scheduler.log 2>&1 &
  printf '.:53 {\nbind 10.96.0.10\nkubernetes cluster.local {\nkubeconfig %s\nttl 30\n}\ncache 30\n}\n' "$KUBECONFIG" >Corefile
  coredns -conf Corefile >dns.log 2>&1 &
}

start() {
  verify_namespaces
  [[ $1 =~ ^gpu-[1-9]$ ]] || fail "$1: expected gpu-1 to gpu-9"
  cp -al "$own/root" "$state/$1"
  mv "$2" "$state/$1/machine"
  (
    join "$1" "$1"
    exec setsid unshare --mount --net --ipc --uts --cgroup "$self" node "$1"
  ) >"$state/$1.log" 2>&1 </dev/null &
  echo $! >"$state/$1.pid"
  await sh -c "[ /proc/$!/root/machine -ef '$state/$1/machine' ] || [ ! -e /proc/$!/root/ ]"
  ip link add "$1" type veth peer name eth0 netns $! || fail "$(cat "$state/$1.log")"
  ip link set "$1" master br0 up
  await grep -q confined "$state/$1.log"
  grep "^$1 is confined" "$state/$1.log" || fail "$(cat "$state/$1.log")"
}

# configure_node ROOT replaces files instead of changing them, because they are hard links into the cache.
configure_node() {
  install -m 755 "$here/testdata/fake-nvidia-runtime" "$1/usr/bin/"
  rm -f "$1"/etc/{resolv.conf,hosts,machine-id,os-release}
  : >"$1/etc/resolv.conf"
  cp "$1"/machine/etc/{hosts,machine-id,os-release} "$1/etc/"
  mkdir -p "$1/etc/cni/net.d"
  echo '{"cniVersion": "1.0.0", "name": "none", "plugins": [{"type": "loopback"}]}' >"$1/etc/cni/net.d/none.conflist"
  cat >"$1/etc/containerd.toml" <<TOML
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  disable_hugetlb_controller = true
  containerd.runtimes.runc.runtime_type = "io.containerd.runc.v2"
  containerd.runtimes.nvidia = {runtime_type = "io.containerd.runc.v2", options = {BinaryName = "/usr/bin/fake-nvidia-runtime"}}
TOML
  cat >"$1/etc/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
cgroupDriver: cgroupfs
oomScoreAdj: 0
protectKernelDefaults: true
$no_eviction
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
failSwapOn: false
maxOpenFiles: $(ulimit -Hn)
registerWithTaints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]
YAML
}

node() {
  local root=$state/$1 address=10.88.0.${1#gpu-} inode archive
  verify_namespaces
  inode=$(stat -c %d:%i "$root")
  hostname "$1"
  configure_node "$root"
  mount --bind "$root" "$root"
  seal "$root"
  mount -t tmpfs dev "$root/dev"
  mount -t tmpfs run "$root/run"
  cp -a /dev/{null,zero,full,random,urandom,tty} "$root/machine/dev/." "$root/dev/"
  ln -s null "$root/dev/kmsg" # the kubelet insists on opening it
  mkdir -p "$root"/{dev/shm,fabric,old} "$root$own" "$root$tools"
  mount --bind "$state/fabric" "$root/fabric"
  mount --bind -o ro "$own" "$root$own"
  mount --bind -o ro "$tools" "$root$tools"
  cd "$root"
  pivot_root . old
  hash -r
  umount -l /old
  mount --make-rshared /
  await ip link set eth0 up
  ip link set lo up
  ip address add "$address/24" dev eth0
  await ip route add 10.96.0.0/24 via 10.88.0.254
  verify_node "$1" "$inode"
  containerd --config /etc/containerd.toml >/var/log/containerd.log 2>&1 &
  await ctr version
  for archive in "$state"/{pause,kubectl,busbw}.tar; do ctr -n k8s.io images import "$archive"; done
  ctr -n k8s.io images tag "$(ctr -n k8s.io images ls -q | grep library/busbw)" registry.example/busbw:1
  exec kubelet --config /etc/kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$address" --node-labels nvidia.com/gpu.present=true
}

on() {
  verify_namespaces
  exec nsenter --target "$(cat "$state/$1.pid")" --mount --net --ipc --uts "${@:2}"
}

case ${1:-} in
prepare | run | start | on | control | node) "$@" ;;
*) fail "expected prepare or run: see the top of this file" ;;
esac

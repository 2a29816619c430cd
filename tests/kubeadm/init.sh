#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# PID 1 of a node: mounts the node's file systems and keeps its daemons running. node.py starts it in new namespaces.
#
# usage: init.sh INDEX DISK ASSETS HIERARCHY...
#   HIERARCHY is "unified" for cgroup v2, or the controllers of a v1 hierarchy, such as "cpu,cpuacct".
set -euo pipefail
if [ $$ != 1 ]; then
    echo "init.sh: must run as PID 1 of a new namespace" >&2
    exit 1
fi
readonly index=$1 disk=$2 assets=$3
shift 3

mount_disk() {
    local dir name
    mkdir -p "$disk"/var/{bin,lib,log,tmp}
    ln -sfn /run "$disk/var/run"
    # The mounts below may hide the assets and the project.
    for name in etcd kubeadm kubelet; do
        touch "$disk/var/bin/$name"
        mount --bind "$assets/$name" "$disk/var/bin/$name"
    done
    mkdir -p "$disk/var/project"
    mount --bind -o ro "$(dirname "$0")/../.." "$disk/var/project"
    for dir in etc usr opt; do
        mkdir -p "$disk"/{upper,work}/"$dir"
        mount -t overlay overlay -o "lowerdir=/$dir,upperdir=$disk/upper/$dir,workdir=$disk/work/$dir" "/$dir"
    done
    # The host may have its own configuration in these.
    for dir in /etc/{cni/net.d,containerd,kubernetes}; do
        mkdir -p "$disk$dir" "$dir"
        mount --bind "$disk$dir" "$dir"
    done
    mkdir -p /etc/kubernetes/manifests /usr/lib/modules /opt/cni/bin
    mount --bind /usr/lib/cni /opt/cni/bin
    mount --rbind "$disk/var" /var
    mount -t tmpfs tmpfs /run
    mount -t sysfs -o ro sysfs /sys
}

mount_cgroup_v1() {
    local hierarchy name
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for hierarchy in "$@"; do
        mkdir "/sys/fs/cgroup/${hierarchy#name=}"
        mount -t cgroup -o "${hierarchy/#name=/none,name=}" cgroup "/sys/fs/cgroup/${hierarchy#name=}"
        if [[ $hierarchy == *,* ]]; then
            for name in ${hierarchy//,/ }; do ln -s "$hierarchy" "/sys/fs/cgroup/$name"; done
        fi
    done
}

mount_cgroup_v2() {
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    # The node's root cgroup must be empty to delegate controllers. Its only process is this one.
    mkdir /sys/fs/cgroup/init
    echo 1 >/sys/fs/cgroup/init/cgroup.procs
    sed -E 's/[^ ]+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
}

# The kubelet requires these values, which are not namespaced.
mask_global_sysctls() {
    local pair file
    for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=$(mktemp -p /run)
        echo "${pair#*=}" >"$file"
        mount --bind "$file" "/proc/sys/${pair%=*}"
    done
}

configure() {
    echo "node$index" >/proc/sys/kernel/hostname
    rm -f /etc/machine-id /etc/resolv.conf /etc/hosts # Without a name server, an image pull fails immediately.
    printf '%032d\n' "$index" >/etc/machine-id
    echo "127.0.0.1 localhost" >/etc/hosts
    : >/etc/resolv.conf
    local ranges="[{\"subnet\": \"10.244.$index.0/24\"}]" routes='{"dst": "0.0.0.0/0"}'
    if [ -n "${DUAL_STACK-}" ]; then
        ranges+=", [{\"subnet\": \"fd00:244:0:$index::/64\"}]" routes+=', {"dst": "::/0"}'
    fi
    cat >/etc/cni/net.d/10-pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {"type": "host-local",
 "dataDir": "/run/ipam", "ranges": [$ranges], "routes": [$routes]}}]}
END
    # containerd 2 converts this format.
    cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
restrict_oom_score_adj = true # Lowering the score requires CAP_SYS_RESOURCE.
disable_apparmor = true # The profile would be loaded for the whole machine.
END
}

# supervise PROGRAM ARGUMENT...: restarts the program whenever it exits, as systemd would, until /run/PROGRAM.stopped exists.
supervise() {
    until [ -e "/run/$1.stopped" ]; do
        "$@" >>"/var/log/$1.log" 2>&1 &
        echo $! >"/run/$1.pid"
        wait $! || echo "$1 exited with status $?"
        sleep 1
    done
}

mount_disk
if [ "$1" = unified ]; then mount_cgroup_v2; else mount_cgroup_v1 "$@"; fi
mask_global_sysctls
mount --make-rshared /
configure
supervise containerd &
if [ -n "${RUN_ETCD-}" ]; then supervise etcd --data-dir /var/lib/etcd & fi
until [ -S /run/containerd/containerd.sock ]; do sleep 0.2; done
PYTHONPATH=/var/project /usr/bin/python3 -B -P /var/project/tests/kubeadm/journal.py >>/var/log/journal-errors.log 2>&1 &
touch /var/booted
until [ -s /var/lib/kubelet/config.yaml ]; do sleep 0.5; done
supervise kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf \
    --bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf &
wait

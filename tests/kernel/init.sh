#!/busybox sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# The virtual machine's init; see vm.py. SHARE comes from the kernel command line.
set -eu
/busybox mkdir -p /bin /host /scratch /new
/busybox --install -s /bin
for module in /*.ko; do insmod "$module"; done

# The root file system is a directory of the host, with all writes kept in memory.
options=trans=virtio,version=9p2000.L,msize=512000
mount -t 9p -o "$options,ro,cache=loose" host /host
mount -t tmpfs scratch /scratch
mkdir /scratch/upper /scratch/work
mount -t overlay -o lowerdir=/host,upperdir=/scratch/upper,workdir=/scratch/work root /new
mkdir -p /new/proc /new/sys /new/dev /new/run
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t devtmpfs dev /new/dev
mount -t tmpfs run /new/run
mkdir -p /new/usr/lib/modules "/new$SHARE"
mount -t 9p -o "$options,ro,cache=loose" modules /new/usr/lib/modules
mount -t 9p -o "$options" share "/new$SHARE"

# Runs each line from the control port, and replies with the output, a NUL, the exit status and a newline.
export PATH=/usr/sbin:/usr/bin
# shellcheck disable=SC2016
exec /bin/switch_root /new /bin/sh -c '
    set -- /dev/vport*
    exec <>"$1" >&0 2>&0
    while read -r line; do
        (set -e; eval "$line") </dev/null
        printf "\\0%s\\n" $?
    done'

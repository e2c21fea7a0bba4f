#!/usr/bin/env bash
# Build a disposable computer, and run a job on it. test_jobs.py starts this script in new mount,
# process, network and host name namespaces, so everything that the job starts ends with the job.
#
#   sandbox.sh controller SCRATCH JOB BYTECODE [FOLDER...]   run JOB/job.sh, with the FOLDERs read-only
#   sandbox.sh machine NAME PORT                             run an SSH server; see "machine" in steps.sh
#   sandbox.sh debian13 NAME PORT                            boot systemd; see "debian13" in steps.sh
#
# Each computer is an overlay on this computer's root file system, or on the Debian 13 lab, so a job
# may change any path. For "debian13", the controller needs the lab's file tree in $JOB_LAB, and a
# cgroup of its own in $JOB_CGROUP. With $JOB_PYTHON, the controller starts a fork server for the job.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

# Mount an overlay of the folder $1 on $2/root, with a /dev, /proc, /run and /tmp of its own.
mount_root() {
    local root=$2/root device
    mkdir -p "$root" "$2/changes" "$2/work"
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" "$root"
    rm -rf "$root/var/lib/preflight-tui" # hide the tracking files of runs on this computer
    rm -f "$root/etc/apt/apt.conf.d/docker-clean" # it makes each call of apt rebuild apt's cache
    mount -t proc proc "$root/proc"
    mount -t tmpfs -o mode=755 tmpfs "$root/run"
    mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
    mount -t tmpfs -o mode=755 tmpfs "$root/dev"
    mkdir -m 755 "$root/run/sshd" "$root/dev/pts"
    mkdir -m 1777 "$root/run/lock" "$root/dev/shm"
    for device in null zero full random urandom tty fd stdin stdout stderr; do
        cp -a "/dev/$device" "$root/dev/"
    done
    mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
    ln -s pts/ptmx "$root/dev/ptmx"
}

# Make $1 the root folder. Nothing outside it can be reached afterwards.
enter_root() {
    cd "$1"
    mkdir run/outside
    pivot_root . run/outside
    umount --lazy /run/outside
    cd /
    hash -r
}

# Give the computer the host name $1, and a machine ID of its own.
name_computer() {
    hostname "$1"
    rm -f /etc/hostname /etc/hosts /etc/machine-id
    echo "$1" >/etc/hostname
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >/etc/hosts
    tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
}

# Create the account "deploy", which accepts the operator's key, and give sshd a new host key.
prepare_login() {
    useradd --create-home --shell /bin/bash --password '*' deploy
    install -d -m 700 -o deploy -g deploy /home/deploy/.ssh
    install -m 600 -o deploy -g deploy /run/operator.pub /home/deploy/.ssh/authorized_keys
    rm -f /etc/ssh/ssh_host_*
    ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
}

bind() { mkdir -p "$3" && mount --bind -o "$1" "$2" "$3"; }

run_controller() {
    local scratch=$1 job=$2 root=$1/controller/root folder
    ip link set lo up
    mount -t tmpfs tmpfs "$scratch"
    mount_root / "$scratch/controller"
    mkdir "$scratch/machines"
    bind ro / "$root/run/original"
    bind rw "$scratch/machines" "$root/run/machines"
    bind rw "$3" "$root/run/bytecode"
    if [[ -v JOB_LAB ]]; then
        bind ro "$JOB_LAB" "$root/run/debian13"
        bind rw "$JOB_CGROUP" "$root/run/cgroup"
    fi
    for folder in "${@:4}"; do bind ro "$folder" "$root$folder"; done
    enter_root "$root"
    name_computer controller

    export HOME=/home/operator
    mkdir -p "$HOME/.ssh" /run/bin
    sed -i "/^root:/s|:/root:|:$HOME:|" /etc/passwd # ssh ignores $HOME
    ssh-keygen -q -t ed25519 -N '' -C operator -f "$HOME/.ssh/id_ed25519"
    git config --global user.name Operator
    git config --global user.email operator@example.org
    git config --global init.defaultBranch main
    printf '#!/bin/sh\nPYTHONPYCACHEPREFIX=/run/bytecode exec %s "$@"\n' "$PREFLIGHT_COMMAND" \
        >/run/bin/preflight
    chmod +x /run/bin/preflight
    export PATH=/run/bin:$PATH
    if [[ -v JOB_PYTHON ]]; then
        : | PYTHONPYCACHEPREFIX=/run/bytecode env -C "$here/../.." \
            "$JOB_PYTHON" -m tests.support.job_server /run/fork-server
    fi

    cp -r "$job" "$HOME/project"
    cd "$HOME/project"
    chmod -R u=rwX,go=rX .
    mv job.sh /run/job.sh
    bash -c 'source "$1" && source /run/job.sh' job "$here/steps.sh"
}

run_machine() {
    local name=$1 port=$2 root=/run/machines/$1/root
    mount_root /run/original "/run/machines/$name"
    cp "$HOME/.ssh/id_ed25519.pub" "$root/run/operator.pub"
    enter_root "$root"
    name_computer "$name"

    prepare_login
    echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy
    chmod 440 /etc/sudoers.d/deploy
    cp /usr/share/openssh/sshd_config /etc/ssh/sshd_config
    exec /usr/sbin/sshd -D -e -o "ListenAddress=127.0.0.1:$port" -h /etc/ssh/ssh_host_ed25519_key
}

# A booting systemd, and the packages that a job installs, set the clock, sysctls and binary formats,
# and load kernel modules. Two things keep such changes away from this computer:
#
# - systemd runs in a user namespace, whose root has no privileges over the kernel or its devices.
# - Accounts keep their IDs there, so root still owns the kernel's files in /proc and /sys. These are
#   mounted read-only beforehand, and the kernel does not let the user namespace undo that.
run_debian13() {
    local name=$1 port=$2 root=/run/machines/$1/root path unit
    mkdir "/run/cgroup/$name"
    echo 0 >"/run/cgroup/$name/cgroup.procs"
    mount_root /run/debian13 "/run/machines/$name"
    mount -t sysfs -o ro sysfs "$root/sys"
    for path in "$root"/proc/{acpi,bus,fs,irq,scsi,sys,sysrq-trigger}; do
        [[ ! -e $path ]] || mount --bind -o ro "$path" "$path"
    done
    # The job's network is outside the user namespace, so nginx could not otherwise use port 80.
    echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
    cp "$HOME/.ssh/id_ed25519.pub" "$root/run/operator.pub"
    enter_root "$root"
    name_computer "$name"
    : >/etc/resolv.conf

    prepare_login
    usermod --append --groups sudo deploy
    sed -i '/^%sudo/s/ALL$/NOPASSWD: ALL/' /etc/sudoers
    echo "SSHD_OPTS='-o ListenAddress=127.0.0.1:$port'" >/etc/default/ssh

    # Save the time that the lab's desktop would add to the boot and to each login.
    rm -rf /etc/systemd/user/*.wants /etc/systemd/system/graphical.target.wants
    /usr/lib/systemd/systemd-update-done
    # A timer would take apt's lock at a random moment.
    rm -f /etc/systemd/system/timers.target.wants/*
    # These units need a screen, or privileges over the kernel.
    for unit in getty.target sys-kernel-{config,debug,tracing}.mount dev-hugepages.mount; do
        ln -s /dev/null "/etc/systemd/system/$unit"
    done
    # Let the time services run, although they cannot set the clock.
    mkdir /usr/lib/systemd/system/{chrony,systemd-timesyncd}.service.d
    printf '[Service]\nExecStart=\nExecStart=!/usr/sbin/chronyd -x\n' \
        >/usr/lib/systemd/system/chrony.service.d/lab.conf
    printf '[Unit]\nConditionVirtualization=\n' \
        >/usr/lib/systemd/system/systemd-timesyncd.service.d/lab.conf

    # Only a process outside the user namespace can map its IDs, so steps.sh does that.
    exec env -i container=preflight-job unshare --user --mount --uts --ipc --cgroup sh -ec '
        until grep -q . /proc/self/gid_map; do sleep 0.02; done
        mount -t cgroup2 cgroup2 /sys/fs/cgroup
        exec /usr/lib/systemd/systemd'
}

umask 022
"run_$1" "${@:2}"

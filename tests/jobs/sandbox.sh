#!/usr/bin/env bash
# Build a disposable computer, and run a job on it. test_jobs.py starts this script in new mount,
# process, network and host name namespaces, so everything that the job starts ends with the job.
#
#   sandbox.sh controller SCRATCH JOB BYTECODE [FOLDER...]   run JOB/job.sh, with the FOLDERs read-only
#   sandbox.sh machine NAME PORT                             run an SSH server; see "machine" in steps.sh
#
# Each computer is an overlay on this computer's root file system, so a job may change any path.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

# Mount an overlay of the folder $1 on $2/root, with a /dev, /proc, /run and /tmp of its own.
mount_root() {
    local root=$2/root device
    mkdir -p "$root" "$2/changes" "$2/work"
    mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" "$root"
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
}

# Give the computer the host name $1, and a machine ID of its own.
name_computer() {
    hostname "$1"
    rm -f /etc/hostname /etc/hosts /etc/machine-id
    echo "$1" >/etc/hostname
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >/etc/hosts
    tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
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

    useradd --create-home --shell /bin/bash --password '*' deploy
    echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy
    chmod 440 /etc/sudoers.d/deploy
    install -d -m 700 -o deploy -g deploy /home/deploy/.ssh
    install -m 600 -o deploy -g deploy /run/operator.pub /home/deploy/.ssh/authorized_keys
    rm -f /etc/ssh/ssh_host_*
    ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
    cp /usr/share/openssh/sshd_config /etc/ssh/sshd_config
    exec /usr/sbin/sshd -D -e -o "ListenAddress=127.0.0.1:$port" -h /etc/ssh/ssh_host_ed25519_key
}

umask 022
"run_$1" "${@:2}"

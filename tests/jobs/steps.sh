# shellcheck shell=bash
# The commands that a job.sh can use. A job fails at its first command that fails.
set -Eeuo pipefail
trap 'echo "${BASH_SOURCE[0]##*/}, line $LINENO failed: $BASH_COMMAND" >&2' ERR
SANDBOX=$(dirname "${BASH_SOURCE[0]}")/sandbox.sh

fail() {
    echo "job.sh, line ${BASH_LINENO[-2]}: $*" >&2
    exit 1
}

# preflight ARGUMENT...: run the command through the job's fork server, because imports take most of
# a short command's time. Write "command preflight" for a fresh interpreter, which a job needs in
# order to send the command a signal, or to change its limits, its locale or Python's own settings.
if [[ -v JOB_PYTHON ]]; then
    preflight() {
        PYTHONPYCACHEPREFIX=/run/bytecode "$JOB_PYTHON" -IS \
            "${SANDBOX%/*}/../support/job_client.py" /run/fork-server "$@"
    }
fi

# apply ARGUMENT...: run "preflight apply", and then a second apply, which must change nothing.
apply() {
    local summary
    preflight apply "$@" || fail "the apply exited with $?"
    preflight apply "$@" --output json >/run/second-apply.json ||
        fail "the second apply exited with $?: $(tail -n 5 /run/second-apply.json)"
    summary=$(grep '^{"type":"run_finished"' /run/second-apply.json)
    [[ $summary =~ \"changed\":0[,}] ]] ||
        fail "the second apply changed: $(grep '"status":"changed"' /run/second-apply.json)"
    echo "job: the second apply changed nothing"
}

# refused TEXT COMMAND...: the command must fail, and print TEXT, such as the name of a warning.
refused() {
    local output
    if output=$("${@:2}" 2>&1); then fail "not refused: ${*:2}"$'\n'"$output"; fi
    [[ $output == *"$1"* ]] || fail "the refusal does not mention $1:"$'\n'"$output"
    echo "$output"
}

# prints TEXT COMMAND...: the command must succeed, and print exactly TEXT.
prints() {
    local output
    output=$("${@:2}") || fail "exit code $? from: ${*:2}"
    [[ $output == "$1" ]] || fail "${*:2} printed '$output' instead of '$1'"
}

# mentions TEXT COMMAND...: the command must succeed, and its output must contain TEXT.
mentions() {
    local output
    output=$("${@:2}" 2>&1) || fail "exit code $? from: ${*:2}"$'\n'"$output"
    [[ $output == *"$1"* ]] || fail "${*:2} does not mention '$1':"$'\n'"$output"
}

# not COMMAND...: the command must fail. Bash would ignore the result of "! COMMAND".
not() {
    if "$@"; then fail "succeeded, but should not: $*"; fi
}

# eventually COMMAND...: repeat the command until it succeeds, as for a server that is starting.
eventually() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || fail "never succeeded: $*"
        sleep 0.05
    done
}

# machine NAME PORT: start a Debian machine with an SSH server on 127.0.0.1:PORT. Its account
# "deploy" accepts the operator's default key, and may use sudo without a password.
machine() {
    mkdir -p "/run/machines/$1"
    unshare --mount --uts bash "$SANDBOX" machine "$1" "$2" &>"/run/machines/$1/log" &
    echo $! >"/run/machines/$1/pid"
    eventually grep 'Server listening' "/run/machines/$1/log"
}

# debian13 NAME PORT: like "machine", but boot Debian 13 with systemd. "deploy" gets sudo through the
# group "sudo". apt installs the packages that tests/labs/debian13.sh offers, such as cron and nginx.
debian13() {
    local folder=/run/machines/$1 pid
    mkdir -p "$folder"
    unshare --mount --uts --pid --fork bash "$SANDBOX" debian13 "$1" "$2" </dev/null &
    eventually pgrep --parent $! --exact 'sh'
    pid=$(pgrep --parent $!)
    echo "$pid" >"$folder/pid"
    echo '0 0 1000000000' | tee "/proc/$pid/uid_map" "/proc/$pid/gid_map" >/dev/null
    eventually test -S "/proc/$pid/root/run/systemd/private"
    on "$1" timeout 60 systemctl is-system-running --wait >/dev/null ||
        fail "$1 did not boot cleanly:"$'\n'"$(on "$1" sh -c 'systemctl --failed; journalctl -n 40')"
}

# on NAME COMMAND...: run a command as root on a machine, without using preflight.
on() {
    local namespaces=(--mount --uts)
    [[ ! -d /run/cgroup/$1 ]] || namespaces+=(--user --pid --ipc --cgroup) # it runs systemd
    HOME=/root nsenter --target "$(<"/run/machines/$1/pid")" "${namespaces[@]}" "${@:2}"
}

# colleague MACHINE NAME [sudo]: add an account that accepts the operator's key, with or without sudo.
colleague() {
    on "$1" useradd --create-home --shell /bin/bash --password '*' "$2"
    on "$1" sh -c "cp -r ~deploy/.ssh ~$2/ && chown -R $2: ~$2/.ssh"
    [[ -z ${3-} ]] || on "$1" sh -c "echo '$2 ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/$2"
}

# become_colleague NAME: go on in the clone ~/NAME, as a person who logs in with the account NAME.
become_colleague() {
    cd ~/"$1"
    export USER=$1
    git config user.email "$1@example.org"
    printf 'Host *\n  User %s\n' "$1" >~/.ssh/config
}

# commit MESSAGE: commit everything in the current folder, in a new repository if there is none.
commit() {
    [[ -e .git ]] || git init --quiet
    git add --all
    git commit --quiet --message "$1"
}

# serve FOLDER PORT: serve a folder at http://127.0.0.1:PORT/, to the controller and all machines.
serve() {
    busybox httpd -p "127.0.0.1:$2" -h "$1"
}

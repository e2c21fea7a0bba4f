#!/bin/bash
# The first process of a private copy of this machine, on which linux-kiosk can start without a lab.
# Stand-ins replace systemd, the consoles and labwc, so the real Chromium draws on Xvfb.
# It needs new mount, process and network namespaces, and ends when its stdin closes.
set -e
[ $$ = 1 ]
umask 022

ip link set lo up
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm
for folder in /etc /home /usr/local /usr/share /var/lib; do
  layers=/run/layers$folder
  mkdir -p "$layers"/{upper,work}
  mount -t overlay overlay -o "lowerdir=$folder,upperdir=$layers/upper,workdir=$layers/work" $folder
done
mount --bind -o ro /proc/sys /proc/sys
[ ! -e /dev/tty0 ] || mount --bind /dev/null /dev/tty0
mkdir -p /run/systemd/system /etc/systemd/system/multi-user.target.wants /etc/sysctl.d

cd /usr/local/bin
for program in sysctl loginctl chvt sync wlopm wlr-randr; do ln -sf /bin/true $program; done
install "${0%/*}/kiosk_systemctl.sh" systemctl
install /dev/stdin systemd-cat <<'END'
#!/bin/sh
shift 2
exec "$@" >/run/session.log 2>&1
END
install /dev/stdin labwc <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo labwc 0.8.3
while [ "$1" != -s ]; do shift; done
LABWC_PID=$$ DISPLAY=:57 XDG_SESSION_TYPE=x11 TMPDIR=$HOME sh -c "$2"
END

# Xvfb prints its display when it is ready.
Xvfb :57 -screen 0 640x480x24 -ac -noreset -nolock -nolisten unix -displayfd 1 &
exec >/dev/null
cat

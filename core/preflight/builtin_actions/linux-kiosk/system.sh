#!/bin/sh
# Written by preflight/linux-kiosk. The settings with which the machine recovers by itself, and
# ignores the keys that would switch it off. control.sh runs this as root.
#
# An administrator's own settings win. So each of our files has the name that loses in its folder,
# and we leave out what is set in a place that our file would override.
#
# Only the files are compared, not the kernel's values. A machine that lacks a feature, such as a
# watchdog, is therefore up to date as well.

folder=/etc/preflight/kiosk
sysctl_file=/etc/sysctl.d/00-preflight-kiosk.conf
manager_file=/etc/systemd/system.conf.d/00-preflight-kiosk.conf
memory_file=/etc/tmpfiles.d/zz-preflight-kiosk.conf # here, the first name wins
keys_file=/etc/udev/rules.d/70-preflight-kiosk.rules # just after 70-power-switch.rules
files="$sysctl_file $manager_file $memory_file $keys_file"
reboot_keys=/etc/systemd/system/ctrl-alt-del.target
panic=/proc/sys/kernel/panic working_set=/sys/kernel/mm/lru_gen/min_ttl_ms

print_manager_default() { grep -qs "^[[:space:]]*$1[[:space:]]*=" /etc/systemd/system.conf || echo "$1=$2"; }

print_file() {
  echo "# Written by preflight/linux-kiosk. Put your own settings into another file."
  case $1 in
    "$sysctl_file") grep -qE '(^| |kernel\.)panic=' /proc/cmdline || echo kernel.panic=10 ;;
    "$manager_file")
      echo '[Manager]'
      print_manager_default CtrlAltDelBurstAction none
      # Only one program can open the watchdog, and the package "watchdog" wants to.
      [ -e /usr/sbin/watchdog ] || print_manager_default RuntimeWatchdogSec 60 ;;
    # Kill a process, rather than evict the memory that was in use during the last second.
    "$memory_file") echo "w- $working_set - - - - 1000" ;;
    # logind listens only to devices with this tag. These buses are USB and Bluetooth.
    "$keys_file") echo 'SUBSYSTEM=="input", ATTRS{id/bustype}=="0003|0005", TAG-="power-switch"' ;;
  esac
}

# On some images, the first boot has linked the target to what it does anyway.
has_default_reboot_keys() {
  [ ! -e $reboot_keys ] || case $(readlink $reboot_keys) in */reboot.target) ;; *) false ;; esac
}

# shellcheck disable=SC2086 # the list is split into words on purpose
is_current() {
  [ "$(for file in $files; do print_file "$file"; done)" = "$(cat $files 2>&1)" ] && ! has_default_reboot_keys
}

# Do now what a boot would do: begin with the values from before the kiosk, and read everybody's
# files. control.sh reloads systemd.
activate() {
  [ -S /run/systemd/private ] || return 0
  for value in $panic $working_set; do
    old=$folder/old-${value##*/}
    [ -e "$old" ] || cat "$value" >"$old"
    cat "$old" >"$value"
  done
  /usr/lib/systemd/systemd-sysctl --prefix=kernel.panic
  systemd-tmpfiles --create --prefix=$working_set
  udevadm control --reload && udevadm trigger --subsystem-match=input
} >/dev/null 2>&1

case $1 in
  is-current) is_current ;;
  apply)
    for file in $files; do
      text=$(print_file "$file")
      mkdir -p "${file%/*}" && printf '%s\n' "$text" >"$file"
    done
    if has_default_reboot_keys; then touch $folder/masked-reboot-keys && ln -sf /dev/null $reboot_keys; fi
    activate ;;
  remove)
    for file in $files; do rm -f "$file"; done
    if [ -e $folder/masked-reboot-keys ] && [ -c $reboot_keys ]; then rm $reboot_keys; fi
    activate ;;
esac

# Close each browser that runs with old settings, so that its launcher starts it afresh.
# $1 is check, apply, or guard, which fails if BROWSER could not start in its place.
# shellcheck shell=sh
# shellcheck disable=SC3013 # every sh on Linux has "test -ef"
# shellcheck disable=SC2010 # ls lists names that the system chose
# shellcheck disable=SC2086 # lists are split into words on purpose

command -v pgrep >/dev/null || { echo "restart needs pgrep: install procps" >&2; exit 2; }
script=/etc/preflight/browser.sh
# A launcher in a container has a script of its own.
launchers() {
  for pid in $(pgrep -xf "(/bin/)?sh $script( .*)?"); do
    [ ! "/proc/$pid/root$script" -ef $script ] || echo "$pid"
  done
}
# An outdated launcher still has the replaced script open.
outdated() {
  for pid in $(launchers); do
    ! ls -l "/proc/$pid/fd" 2>/dev/null | grep -qF "$script (deleted)" || echo "$pid"
  done
}
# Whether a launcher, which has the account's PATH, can start the new browser.
installed() (
  PATH=$(tr '\0' '\n' <"/proc/$1/environ" | sed -n 's/^PATH=//p'):$PATH:/snap/bin
  for name in "$BROWSER" "$BROWSER-browser" "$BROWSER-esr" "${BROWSER%-browser}" "${BROWSER%-esr}"; do
    command -v "$name" >/dev/null && exit
  done
)
if [ "$1" = guard ]; then
  [ -n "$(outdated)" ] || ! grep -qsxF "browser='$BROWSER'" $script || exit 0
  for pid in $(launchers); do
    installed "$pid" && continue
    echo "$BROWSER is not installed, so the old browser keeps running: check browser and package" >&2
    exit 1
  done
  exit 0
fi
if [ "$1" = check ]; then
  [ "$CHANGED" = true ] && running=$(launchers) || running=$(outdated)
  [ -z "$running" ] || { echo "the browser runs with the old settings"; exit 1; }
  exit 0
fi
# Tell the launcher that this end is no crash.
[ -z "$(outdated)" ] || (umask 022 && cat /proc/sys/kernel/random/uuid >/etc/preflight/apps/browser/request)
for second in $(seq 0 90); do
  running=$(outdated)
  [ -n "$running" ] || exit 0
  case $second in 0) signal=TERM ;; 30 | 60) signal=KILL ;; *) signal=0 ;; esac
  pkill -$signal -P "$(echo $running | tr ' ' ,)"
  sleep 1
done
echo "preflight-missing: app_killed: the browser did not exit: restart the machine" >&2

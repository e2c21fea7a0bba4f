# Find out whether the machine can be a kiosk for ACCOUNT, and what it lacks for HAS_PAGE, APP and
# SLIDESHOW. Prints "refused" and the reason, or else the account's group and a line for each finding.
# shellcheck shell=sh
# shellcheck disable=SC2086 # lists are split into words on purpose
# shellcheck disable=SC1091 # the file exists only on the target

export LC_ALL=C
refuse() { printf 'refused\n%s\n' "$*"; exit 0; }
needs() { refuse "linux-kiosk needs $1: use a desktop instead, as 'preflight help desktop' explains"; }
offered() { apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9][0-9.]*\).*/\1/p'; }

[ -d /run/systemd/system ] || needs systemd
command -v apt-cache >/dev/null || needs "apt, as on Debian 13"
if [ "$HAS_PAGE" = true ]; then
  case $(. /etc/os-release && echo "$ID"):$(PATH=$PATH:/snap/bin command -v chromium) in
    ubuntu:* | *:/snap/*) needs "a Chromium that is not a snap" ;;
  esac
fi
version=$(labwc --version 2>/dev/null | cut -d ' ' -f 2)
version=${version:-$(offered labwc)}
# If apt does not know grim either, it has no lists yet, and the second look decides.
if [ -n "$version" ] || [ -n "$(offered grim)" ]; then
  dpkg --compare-versions "$version" ge 0.8 || needs "labwc 0.8, as on Debian 13, but this system has ${version:-none}"
fi

if [ "$(id -u "$ACCOUNT")" = 0 ] || id -Gn "$ACCOUNT" | grep -qE '(^| )(root|sudo|wheel|admin)( |$)' ||
  sudo -nlU "$ACCOUNT" | grep -qE '^ +\(.* ALL$'; then
  refuse "$ACCOUNT is an administrator, so visitors must not get that account: set username to a new name"
fi 2>/dev/null

# sudo hides the desktop's variables, so ask our ancestors. Over SSH to this same machine, preflight is not among them.
ancestors() { [ "${1:-0}" -le 1 ] || { echo "$1"; ancestors "$(sed -n 's/^PPid:\s*//p' "/proc/$1/status")"; }; }
if ! systemctl -q is-active preflight-kiosk; then
  for pid in $(ancestors $PPID) $(grep -lsxE 'preflight(-tui)?' /proc/[0-9]*/comm | cut -d/ -f3); do
    grep -qszE '^(WAYLAND_DISPLAY=.|DISPLAY=:)' "/proc/$pid/environ" || continue
    refuse "the kiosk would close the desktop in which preflight is running: apply from another computer," \
      "or from a text console (Ctrl+Alt+F3)"
  done
fi

# Chromium runs an inline module in a file:// page, but does not load one from another file.
has_module_file() {
  tr '\n\r\t' '   ' <"$1" | sed 's/-->/\n/g' | sed 's/<!--.*//' | grep -aoiE '<script [^>]*>' |
    grep -iE " type *= *[\"']?module" | grep -iE ' src *=' | grep -qviE " src *= *[\"']?(https?|data):"
}
if [ -f "$PAGE_FILE" ] && has_module_file "$PAGE_FILE"; then
  # As an error, it waits in a check for the earlier tasks, which may replace the page.
  if [ -n "$PREFLIGHT_GUARDS" ]; then kind=missing; else kind=warning; fi
  printf 'preflight-%s: kiosk_page_needs_server: %s %s\n' $kind "$PAGE_FILE has a module script, which loads only" \
    "from a web server: replace url with site_folder, and name the project's folder that holds the site" >&2
fi

id -g "$ACCOUNT" 2>/dev/null || echo "$ACCOUNT"
[ -e /etc/systemd/system/multi-user.target.wants/preflight-kiosk.service ] || echo no-kiosk-yet

extras='fonts-liberation fonts-noto-core fonts-wqy-microhei'
if command -v pulseaudio >/dev/null; then echo pulseaudio; else extras="$extras pipewire-alsa"; fi
if [ "$APP" = player ] && grep -qsxE '0x(8086|1002)' /sys/class/drm/renderD*/device/vendor; then
  extras="$extras va-driver-all" # for the GPUs of Intel and AMD
fi
[ "$APP $SLIDESHOW" != "player true" ] || extras="$extras poppler-utils poppler-data"
known=$(dpkg-query -Wf ' ${Package}=${db:Status-Status} ' $extras 2>/dev/null)
for package in $extras; do
  case $known in *" $package=installed "*) ;; *) echo "lacks $package" ;; esac
done

case $APP in
  player) command -v mpv >/dev/null || echo program-missing ;;
  kiosk-site) [ -x /usr/sbin/apache2 ] && [ -e /etc/mime.types ] || echo program-missing ;;
esac
for app in player kiosk-site; do
  settings=/etc/preflight/apps/$app/next/settings
  if grep -qs '^set -- .*/etc/preflight/kiosk/' $settings; then [ $app = "$APP" ] || echo former-app
  elif [ -e $settings ] && [ $app = "$APP" ]; then echo name-taken
  fi
done

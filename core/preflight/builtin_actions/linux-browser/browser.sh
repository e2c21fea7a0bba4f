# Written by preflight/linux-browser. Shows one page, as the command of the app "browser".

# The desktop runs this file without arguments. The loop of release 0.4.0 runs it with "again" when
# its browser has ended, and so becomes the launcher.
[ "$1" = show ] || exec /usr/local/bin/preflight-app run browser 9>&-

browser='{{ browser | replace("'", "'\\''") }}'
url='{{ url | replace("'", "'\\''") }}'
private={{ private }}
idle_minutes={{ idle_minutes }}
refresh_seconds={{ refresh_seconds }}
next_urls={{ next_urls | to_json | quote }}
tab_urls={{ args | map('string') | select('match', '[^-]') | list | to_json | quote }}
KEEPER=/etc/preflight/page-keeper
WAIT_S=30 # for the page's server, before the browser starts without it

# Distributions name the executables differently.
case $browser in
  chromium | chromium-browser) names="chromium chromium-browser /snap/bin/chromium" ;;
  firefox | firefox-esr) names="firefox firefox-esr /snap/bin/firefox" ;;
  *) names= ;;
esac
for name in "$browser" $names; do executable=$(command -v "$name") && break; done

case $browser in
  *firefox*)
    set -- --kiosk
    [ "$private" = false ] || set -- "$@" --private-window
    [ -n "$DISPLAY" ] || export MOZ_ENABLE_WAYLAND=1
    ;;
  *)
    # Suppress the prompts that would cover the page. After an automatic sign-in, the keyring is
    # locked and would ask for a password.
    set -- --kiosk --no-first-run --no-default-browser-check --noerrdialogs --password-store=basic \
      --disable-session-crashed-bubble --hide-crash-restore-bubble --disable-features=Translate \
      --disable-search-engine-choice-screen
    # On a small Raspberry Pi, the start script would wait for a click. Chromium itself ignores this.
    set -- "$@" --no-memcheck
    # Otherwise a film with sound waits for a touch. Firefox has a policy for this.
    set -- "$@" --autoplay-policy=no-user-gesture-required
    case $private:$browser in
      true:*edge*) set -- "$@" --inprivate ;;
      true:*) set -- "$@" --incognito ;;
    esac
    [ -n "$DISPLAY" ] || set -- "$@" --ozone-platform=wayland
    ;;
esac

# Only the account of linux-kiosk can read this policy.
if [ -r /etc/chromium/policies/managed/preflight-kiosk.json ]; then
  . /etc/preflight/kiosk/settings
  export PREFLIGHT_KIOSK="{\"keyboard\": $keyboard, \"forget_visitors\": $forget_visitors}"
  if $keyboard; then shift; fi # without --kiosk, since the keyboard would stay behind a full screen
  # The extension can empty the clipboard, but not the selection, which the middle button pastes.
  if $forget_visitors; then set -- "$@" --blink-settings=selectionClipboardBufferAvailable=false; fi
fi

# Chromium locks its profile with a link to "<host name>-<pid>". It clears a stale lock itself,
# unless the host name has changed since: then it refuses to start.
config=${XDG_CONFIG_HOME:-$HOME/.config} cache=${XDG_CACHE_HOME:-$HOME/.cache}
for profile in "$config"/chromium "$config"/google-chrome* "$config"/microsoft-edge* \
  "$HOME"/snap/chromium/common/chromium; do
  lock=$(readlink "$profile/SingletonLock") || continue
  [ "${lock%-*}" = "$(uname -n)" ] || rm -f "$profile"/Singleton*
done

# Set $host and $port, or fail if the page has no server that we can reach directly.
find_server() {
  case $url in
    https://*) port=443 ;;
    http://* | localhost* | 127.*) port=80 ;;
    *) return 1 ;;
  esac
  host=${url#*://}
  host=${host%%[/?#]*}
  host=${host##*@}
  case $host in *]) ;; *:*) port=${host##*:} host=${host%:*} ;; esac
  host=${host#[}
  host=${host%]}
  is_local || [ -z "$http_proxy$https_proxy$all_proxy" ]
}

is_local() { case $host in localhost | 127.* | ::1 | 0.0.0.0) ;; *) return 1 ;; esac; }
read_clock() { IFS=. read -r now _ </proc/uptime; }

# Print the page's status, without its body. No certificate is checked, since no data is trusted.
print_status() { curl -qgksL -m 4 --max-filesize 1 -o /dev/null -w '%{http_code}' "$@" --url "$url" 2>/dev/null; }

# An open port counts, unless a proxy there says that the server behind it is away.
server_answers() {
  timeout 5 bash -c ': <"/dev/tcp/$0/$1"' "$host" "$port" 2>/dev/null || return
  case $(print_status --noproxy '*') in 502 | 503 | 504) return 1 ;; esac
}

# The launcher does not count the time for which the file $PREFLIGHT_WAITING exists as uptime.
wait_for_server() {
  server_answers && return
  echo "waiting for $host:$port"
  [ -z "$PREFLIGHT_WAITING" ] || touch "$PREFLIGHT_WAITING"
  read_clock
  deadline=$((now + WAIT_S)) version=$(cksum <"$0")
  while [ "$now" -lt $deadline ] && ! server_answers; do
    [ "$(cksum <"$0")" = "$version" ] || exit 0 # an apply has changed the page
    sleep 1
    read_clock
  done
  rm -f "$PREFLIGHT_WAITING"
  server_answers
}

clear_chromium_cache() {
  profile='' folder=''
  for flag; do
    case $flag in
      --user-data-dir=*) profile=${flag#*=} ;;
      --disk-cache-dir=*) folder=${flag#*=} ;;
    esac
  done
  case $profile in "$config"/*) profile=$cache/${profile#"$config"/} ;; esac
  if [ -n "$folder$profile" ]; then
    set -- "${folder:-$profile}"
  else
    set -- "$cache"/chromium "$cache"/google-chrome* "$cache"/microsoft-edge* "$HOME"/snap/chromium/common/chromium
  fi
  for folder; do rm -rf "$folder"/*/Cache/Cache_Data; done
}

clear_firefox_cache() {
  rm -rf "$cache"/mozilla/firefox/*/cache2 "$HOME"/snap/firefox/common/.cache/mozilla/firefox/*/cache2
  option=''
  for flag; do
    case $option in -profile | --profile) rm -rf "$flag/cache2" ;; esac
    option=$flag
  done
}

# The launcher creates the file $PREFLIGHT_RESTARTED after a requested restart, but not after a boot.
clear_cache_after_restart() {
  [ -e "$PREFLIGHT_RESTARTED" ] || return 0
  find_server || print_status | grep -q '^[1-4]' || return 0 # behind a proxy, we have not asked yet
  case $browser in *firefox*) clear_firefox_cache "$@" ;; *) clear_chromium_cache "$@" ;; esac
  rm -f "$PREFLIGHT_RESTARTED"
}

# Print the list of extensions that Debian's start script would pass on.
print_system_extensions() (
  for file in /etc/chromium.d/*; do
    case $file in */README | *.dpkg*) ;; *) [ ! -r "$file" ] || . "$file" >/dev/null ;; esac
  done
  printf '%s\n' $CHROMIUM_FLAGS | sed -n 's/^--load-extension=//p' | tail -n 1
) 2>/dev/null

# Chromium notes in its preferences which version of the extension's worker it has stored, but saves
# them later than the worker. If it is killed in between, the two can disagree, and then no worker
# runs at any start. Without that note, Chromium compares the worker itself. Takes the profiles' folder.
forget_worker_version() {
  version=$(sed -n 's/^ *"version": \(".*"\),$/\1/p' $KEEPER/manifest.json)
  sed -i --follow-symlinks "s/\(\"service_worker_registration_info\":{\"version\":\)$version}/\1\"0\"}/" "$1"/*/Preferences
} 2>/dev/null

# Make the health check wait for the extension's first report, unless a flag turns the extension off.
announce_report() {
  [ -n "$PREFLIGHT_REPORT" ] && [ -n "$PREFLIGHT_PAGE" ] || return 0
  for flag; do
    case $flag in --incognito | --disable-extensions | --disable-extensions-except=*) return ;; esac
  done
  read_clock
  # On a desktop, the browser may be one that cannot load the extension. An earlier launcher cannot tell.
  if [ -n "$PREFLIGHT_KIOSK" ] && [ -n "$PREFLIGHT_ALIVE" ]; then report=required; else report=awaited; fi
  echo "$now $report" >"$PREFLIGHT_REPORT"
}

# A server on this machine may have a new build, which the browser's cache would hide.
if find_server && is_local; then
  case $browser in
    *firefox*) clear_firefox_cache ;;
    *) set -- "$@" --disk-cache-dir=/dev/null ;;
  esac
fi

# The input "args". Of two flags with the same name, Chromium takes the last.
set -- "$@" {{ args | map('string') | map('quote') | join(' ') }}

# For that reason, our flag repeats the extensions that would load without it. If Chromium cannot
# load ours, as in a snap, --noerrdialogs keeps it quiet.
case $private:${browser##*/} in
  false:*chromium*)
    extensions=$(print_system_extensions) profiles=$config/chromium
    for flag; do
      case $flag in
        --load-extension=*) extensions=${flag#*=} ;;
        --user-data-dir=*) profiles=${flag#*=} ;;
      esac
    done
    forget_worker_version "$profiles"
    set -- "$@" "--load-extension=${extensions:+$extensions,}$KEEPER"
    export PREFLIGHT_PAGE="$url" PREFLIGHT_IDLE_MINUTES="$idle_minutes"
    export PREFLIGHT_REFRESH_SECONDS="$refresh_seconds" PREFLIGHT_NEXT_URLS="$next_urls" PREFLIGHT_TAB_URLS="$tab_urls"
    ;;
esac

if ! find_server || ! command -v bash >/dev/null || wait_for_server; then
  announce_report "$@"
  clear_cache_after_restart "$@"
  "${executable:-$browser}" "$@" "$url" || exit
else
  # The browser may have a copy of the page. If it shows an error instead, it may never try again.
  echo "$host:$port does not answer: starting the browser without it"
  announce_report "$@"
  "${executable:-$browser}" "$@" "$url" &
  while sleep 2; kill -0 $! 2>/dev/null; do
    server_answers || continue
    echo "$host:$port answers now: starting the browser again"
    kill $!
    wait
    rm -f "$PREFLIGHT_ALIVE" # the silence that follows is no freeze
    unset PREFLIGHT_PAGE # an apply may have chosen another browser
    exec /bin/sh "$0" show
  done
  wait $! || exit
fi
echo "the browser was closed"
# After exit code 0, the launcher of release 0.5.0 would wait for any helper that is left.
[ -n "$PREFLIGHT_WAITING" ]

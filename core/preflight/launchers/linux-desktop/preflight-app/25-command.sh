# Become the app's command, or try its probe. This runs as the account, in a process of its own, so
# no other part sees what it sets.
#
# Sets for itself: $address $bare_host $folder $host $no_proxy $path $port $program $server

# --- Starting the command and the probe, as the account

# An older AppImage also needs version 2 of the library, which current systems lack.
can_mount_appimage() {
  [ -w /dev/fuse ] && { has fusermount || has fusermount3; } || return
  ! head -c 200000 "$program" | grep -qaF libfuse.so.2 || /sbin/ldconfig -p | grep -qF libfuse.so.2
}

# Such a script names its Python by the path at which the venv was made.
is_venv_script() { [ -f "${program%/*}/../pyvenv.cfg" ] && head -n 2 "$program" | grep -qIE "^(#!|'+exec').*/python"; }

# Become the given command, in the app's folder and with its environment.
exec_in_folder() {
  if [ -d "$folder" ]; then cd "$folder" || exit; fi
  program=$1
  shift
  case $program in /*) ;; *) [ ! -f "$folder/$program" ] || program=$folder/$program ;; esac
  if [ -f "$program" ] && [ ! -x "$program" ]; then chmod u+x "$program"; fi
  set -- "$program" "$@"
  case $program in
    *.[Jj][Aa][Rr]) [ "$(head -c 2 "$program")" != PK ] || set -- java -jar "$@" ;;
    *.[Aa]pp[Ii]mage) can_mount_appimage || export APPIMAGE_EXTRACT_AND_RUN=1 ;;
    */bin/*) ! is_venv_script || set -- "${program%/*}/python" "$@" ;;
  esac
  # Nobody reads the terminal, so ask for neither colours nor a pager.
  export TERM=dumb NO_COLOR=1 PAGER=cat
  export PYTHONUNBUFFERED=1 # behind a pipe, or if there is no terminal
  # Firefox counts a quick restart as a crash, and after a few it refuses to start normally.
  export MOZ_DISABLE_AUTO_SAFE_MODE=1
  [ ! -e "$app/environment" ] || . "$app/environment"
  exec "$@"
}

execute() {
  # This process has the mark, so either root finds it, or it sees root's file.
  if is_blocked; then exit 0; fi
  if grep -qs '^hide_pointer=true' /etc/preflight/screen.sh; then eval "$(sh /etc/preflight/screen.sh settings)"; fi
  folder=
  . "$app/settings"
  exec_in_folder "$@"
}

# Succeed if the port, host:port or URL answers. No certificate is checked, since no data is trusted.
# shellcheck disable=SC2016 # bash expands its own arguments
answers() {
  case $1 in https://*) port=443 ;; *) port=80 ;; esac
  address=${1#*://}
  server=${address%%[/?#]*}
  path=${address#"$server"} server=${server##*@}
  case $server in
    *:*[0-9]) host=${server%:*} port=${server##*:} ;;
    *[!0-9]*) host=$server ;;
    *) host=localhost port=$server ;;
  esac
  bare_host=${host#\[}
  bare_host=${bare_host%\]}
  case $bare_host in localhost | 127.* | ::1 | 0.0.0.0 | "$(uname -n)") export no_proxy='*' ;; esac
  if [ "$address" = "$1" ]; then
    bash -c ': <"/dev/tcp/$0/$1"' "$bare_host" "$port"
  elif has curl; then
    case $(curl -qgks -m $((TRY_S > 1 ? TRY_S - 1 : 1)) -o /dev/null -w '%{http_code}' "$1") in [123]*) ;; *) false ;; esac
  else
    path=${path%%#*}
    printf 'GET /%s HTTP/1.0\r\nHost: %s\r\n\r\n' "${path#/}" "$server" | case $1 in
      https://*) openssl s_client -quiet -connect "$host:$port" | head -n 1 ;;
      *) bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && head -n 1 <&3' "$bare_host" "$port" ;;
    esac | grep -q '^HTTP/[0-9.]* [123]'
  fi
}

try_probe() {
  read_settings "$app"
  if [ -n "$probe" ]; then answers "$probe"; else eval "exec_in_folder $probe_command"; fi
}

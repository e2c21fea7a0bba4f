# shellcheck shell=sh
# media.py appends "try NUMBER FILE SUFFIX" for each staged file, and reads "unplayable NUMBER".

links=$(mktemp -d /tmp/preflight-media.XXXXXX) && chmod 755 "$links" || exit
trap 'rm -rf "$links"' EXIT
timeouts=0

# Decoders do not run as root. So mpv cannot enter the private staging folder, and gets the file as
# its stdin. The link gives it the suffix too, which some formats need.
try() {
  chmod a+r "$2" && ln -s /proc/self/fd/0 "$links/$1$3" || return
  timeout -s KILL 20 setpriv --reuid=65534 --regid=65534 --clear-groups \
    mpv --no-config --no-terminal --osc=no --ytdl=no --access-references=no \
    --vo=null --aid=no --frames=1 --image-display-duration=0 "$links/$1$3" <"$2"
  case $? in
    2) echo "unplayable $1" ;; # any other failure is mpv's own, and no verdict
    124 | 137) timeouts=$((timeouts + 1)) ;;
  esac
  [ $timeouts -lt 3 ] || exit 0
}

# shellcheck shell=sh
# media.py appends "try NUMBER FILE SUFFIX" for each staged file, and reads "VERDICT NUMBER".

MAX_PAGES=100 # as in pdf.lua

links=$(mktemp -d /tmp/preflight-media.XXXXXX) && chmod 755 "$links" || exit
trap 'rm -rf "$links"' EXIT
timeouts=0

# Decoders do not run as root. So they cannot enter the private staging folder, and get the file as
# their stdin. A link gives it the suffix too, which some formats need.
decode() { timeout -s KILL 20 setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }

# A file that was cut off may still have its first page.
open_pdf() {
  info=$(decode prlimit --as=1000000000 pdfinfo "$2") || return
  pages=$(printf '%s\n' "$info" | sed -n 's/^Pages: *//p' | tail -n 1)
  [ "$pages" -le $MAX_PAGES ] || { echo "long-pdf $1"; return; }
  for page in 1 "$pages"; do
    decode prlimit --as=1000000000 pdftoppm -q -cropbox -singlefile -scale-to 64 -f "$page" "$2" >/dev/null || return
  done
}

# mpv shows the start of a JPEG that was cut off. The end marker is sought from the start of the
# image data, because a thumbnail before it has its own, and phones append data after it.
is_cut_jpeg() {
  jpeg=$1 at=2 segments=0
  [ "$(od -An -tx1 -N2 "$jpeg")" = " ff d8" ] || return 1
  while [ $((segments += 1)) -le 1000 ]; do
    # shellcheck disable=SC2046 # the four bytes are a marker and its segment's length
    set -- $(od -An -tu1 -j $at -N4 "$jpeg" 2>/dev/null)
    case $#:$1:$2 in
      4:255:255) at=$((at + 1)) ;; # padding
      4:255:218)
        tail -c +$((at + 1)) "$jpeg" | LC_ALL=C grep -qaF "$(printf '\377\331')"
        [ $? = 1 ]
        return
        ;;
      4:255:*) at=$((at + 2 + $3 * 256 + $4)) ;;
      *) break ;; # the decoder judges a file whose image data is not found
    esac
  done
  return 1
}

try() {
  if is_cut_jpeg "$2"; then echo "unplayable $1"; return; fi
  link=$links/$1$3
  chmod a+r "$2" && ln -s /proc/self/fd/0 "$link" || return
  if [ "$3" = .pdf ]; then
    open_pdf "$1" "$link"
  else
    decode mpv --no-config --no-terminal --osc=no --ytdl=no --access-references=no \
      --vo=null --aid=no --frames=1 --image-display-duration=0 "$link"
  fi <"$2"
  case $?:$3 in
    0:*) ;;
    124:* | 137:*) timeouts=$((timeouts + 1)) ;;
    127:.pdf) echo "no-poppler $1" ;;
    *:.pdf) echo "bad-pdf $1" ;;
    2:*) echo "unplayable $1" ;; # any other failure is mpv's own, and no verdict
  esac
  [ $timeouts -lt 3 ] || exit 0
}

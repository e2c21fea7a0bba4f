#!/bin/bash
# Written by preflight/linux-kiosk. The command of the app "player", which loops the files below the
# working directory. Its arguments go to mpv, where they override ours.

slideshow=false
# shellcheck source=/dev/null # it exists only on the target
. /etc/preflight/kiosk/settings

# player.lua creates this file again and again, and the app's probe deletes it.
export PREFLIGHT_PLAYING=$XDG_RUNTIME_DIR/preflight-playing
rm -f "$PREFLIGHT_PLAYING"

# Given a folder, mpv would silently leave out extensions that it does not list, such as a camera's .MTS.
# The hidden files include those of an upload that is under way. The others are thumbnails, and the systems' own folders.
# kiosk/media.py has these names too.
left_out=(-name '.?*' -o -iname '*thumbs.db' -o -iname '*.thm' -o -iname @eaDir -o -iname '[#@]recycle'
  -o -iname "\$RECYCLE.BIN" -o -iname 'System Volume Information')
mapfile -d '' files < <(find . \( "${left_out[@]}" \) -prune -o -xtype f -print0 | LC_ALL=C sort -zfV)
if [ "$slideshow" = true ]; then # slideshow.lua chooses among them, by the machine's time zone
  unset TZ
  export PREFLIGHT_SLIDES=$XDG_RUNTIME_DIR/preflight-slides
  rm -rf "$PREFLIGHT_SLIDES"
  mkdir "$PREFLIGHT_SLIDES" && printf '%s\0' "${files[@]}" >"$PREFLIGHT_SLIDES/files" || exit
  files=()
  set -- --idle=yes --prefetch-playlist=no "$@" # a PDF's page is no file, so opening it early logs errors
elif [ ${#files[@]} = 0 ]; then
  echo "there is nothing to play: put films or pictures into media_folder, and apply" >&2
  exit 1
fi

options=(
  --no-config --script=/etc/preflight/kiosk/player.lua --quiet --msg-color=no
  '--msg-level=all=error,ffmpeg=fatal,vaapi=fatal,player=info' # those two complain of each decoder that is absent
  --loop-playlist=inf --image-display-duration=10
  --access-references=no --ytdl=no # a playlist or an archive in the folder is not opened
  --hwdec=auto-safe --profile=fast --deinterlace=auto --audio-fallback-to-null=yes
  --gpu-sw=yes # without a GPU, the output wlshm of mpv 0.40 can crash when its window opens
  # One window stays open, with nothing in it but the picture.
  --fullscreen --border=no --force-window=yes --background=color --osc=no --osd-level=0 --cursor-autohide=always
  --autofit-larger=50%x50% # so that player.lua can tell a window that has kept its first size
  --input-default-bindings=no --input-vo-keyboard=no --input-cursor=no --input-terminal=no --window-dragging=no
)
exec mpv "${options[@]}" "$@" -- "${files[@]}"

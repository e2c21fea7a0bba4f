# Prepare the account's desktop session, or join it from outside. enter_session exports the
# desktop's variables, such as DISPLAY.
#
# Sets for itself: $candidates $display $exports $file $remembered $wanted

# --- The desktop session

prepare_gnome() {
  # A banner that appears before the app stays on top of it until someone touches the machine.
  gsettings set org.gnome.desktop.notifications show-banners false
  # GNOME starts in the overview, which shows the app as a thumbnail.
  (
    wait_for_gnome
    busctl --user set-property org.gnome.Shell /org/gnome/Shell org.gnome.Shell OverviewActive b false
  ) >/dev/null 2>&1 8>&- 9>&- &
  # A window that already fills the screen can end up off-centre after a rotation.
  grep -qs '^rotate=[1-9]' /etc/preflight/screen.sh || return 0
  for _ in $(seq 90); do
    [ ! -e "$XDG_RUNTIME_DIR/preflight-rotated-$PREFLIGHT_SESSION" ] || break
    sleep 1
  done
}

# Print commands that set the desktop's variables as in the given /proc/PID/environ.
print_exports() {
  wanted='DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|XDG_\w+|DBUS_SESSION_BUS_ADDRESS|SWAYSOCK|LANG|LC_\w+|PATH'
  sed -znE "s/'/'\\\\''/g; s/^($wanted)=(.*)/export \1='\2'/p" "$1" | tr '\0' '\n'
}

# In a bare desktop, we may be the only process with its variables. The next app needs them too.
remember_session() {
  { print_exports /proc/$$/environ && echo "remembered=$boot-$PREFLIGHT_SESSION"; } >"$state/.session.$name" &&
    mv -f "$state/.session.$name" "$state/session"
}

# Take on the variables of the account's desktop, from its newest process or else from an earlier
# launcher in the same session. Fail if there is neither.
enter_session() {
  for display in WAYLAND_DISPLAY=. DISPLAY=:; do
    candidates=$(grep -lsz "^$display" /proc/[0-9]*/environ | sort -t/ -k3nr)
    for file in $candidates; do
      if [ ! -O "$file" ] || [ ! "${file%/*}/root$app" -ef "$app" ]; then continue; fi
      exports=$(print_exports "$file")
      (eval "$exports" && has_display) && eval "$exports" && return
    done
  done
  exports=$(cat "$state/session" 2>/dev/null)
  (eval "$exports" && has_display && [ "${remembered-}" = "$boot-$(session_id)" ]) && eval "$exports"
}

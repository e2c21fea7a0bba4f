# Written by preflight/linux-screen. With the argument "settings", it only prints the variables that
# cage and the browser need at their start.
rotate={{ rotate }}
hide_pointer={{ hide_pointer }}

# Wayland has no request that hides the pointer, so it gets a theme with one transparent pixel.
theme=$HOME/.icons/preflight-blank
create_theme() (
  mkdir -p "$theme/cursors" && cd "$theme/cursors" || exit
  [ -L ../default ] || ln -sfn . ../default
  for name in left_ptr arrow pointer hand hand1 hand2 text xterm wait watch progress left_ptr_watch \
    grab grabbing move fleur all-scroll crosshair help not-allowed zoom-in zoom-out alias cell copy \
    context-menu no-drop vertical-text n-resize e-resize s-resize w-resize ne-resize nw-resize \
    se-resize sw-resize ew-resize ns-resize nesw-resize nwse-resize col-resize row-resize; do
    [ -L $name ] || ln -sf default $name
  done
  [ ! -s default ] || exit 0
  zero='\0\0\0\0' one='\1\0\0\0' image='\2\0\375\377\30\0\0\0'
  printf "Xcur\20\0\0\0\0\0\1\0$one$image\34\0\0\0\44\0\0\0$image$one$one$one$zero$zero$zero$zero" >default
)
transform=$(((360 - rotate) % 360)) # Wayland counts counter-clockwise

if [ "$1" = settings ]; then
  if [ $hide_pointer = true ] && { [ -n "$WAYLAND_DISPLAY" ] || [ -z "$DISPLAY" ]; } && create_theme; then
    echo 'export XCURSOR_PATH="$HOME/.icons/preflight-blank" XCURSOR_THEME=default'
  fi
  # cage 0.1 takes the rotation as options.
  if cage -h 2>&1 | grep -q '^ *-r'; then
    echo "cage_options='$(seq 90 90 $transform | sed 's/.*/-r/')'"
  fi
  exit 0
fi

. /etc/preflight/session.sh
claim_session screen
case $XDG_CURRENT_DESKTOP in
  *Budgie* | *Flashback*) gnome=false ;; # these also name GNOME, but do not run its shell
  *GNOME*) gnome=true ;;
  *) gnome=false ;;
esac

# Each desktop has an idle timer of its own.
stop_x11_blanking() {
  command -v xset >/dev/null && [ -n "$DISPLAY" ] && [ -z "$WAYLAND_DISPLAY" ] || return 0
  xset s off
  xset s noblank
  xset -dpms
}
stop_x11_blanking

put() { gsettings writable "$1" "$2" >/dev/null 2>&1 && gsettings set "$1" "$2" "$3"; }
if command -v gsettings >/dev/null; then
  for desktop in gnome cinnamon; do
    put org.$desktop.desktop.session idle-delay 0
    put org.$desktop.desktop.screensaver idle-activation-enabled false
    put org.$desktop.desktop.screensaver lock-enabled false
    put org.$desktop.settings-daemon.plugins.power sleep-inactive-ac-type nothing
    put org.$desktop.settings-daemon.plugins.power sleep-inactive-battery-type nothing
  done
  put org.gnome.settings-daemon.plugins.power idle-dim false
  put org.cinnamon.settings-daemon.plugins.power sleep-display-ac 0
  put org.mate.screensaver idle-activation-enabled false
  put org.mate.power-manager sleep-display-ac 0
fi

if command -v xfconf-query >/dev/null; then
  xfconf-query -c xfce4-power-manager -p /xfce4-power-manager/presentation-mode -n -t bool -s true
  xfconf-query -c xfce4-screensaver -p /saver/enabled -n -t bool -s false
fi

labwc=${XDG_CONFIG_HOME:-$HOME/.config}/labwc
labwc_settings=$labwc/environment.d/zz-preflight.env
if $gnome; then
  if [ $hide_pointer = true ]; then
    create_theme && put org.gnome.desktop.interface cursor-theme preflight-blank
  elif [ "$(gsettings get org.gnome.desktop.interface cursor-theme)" = "'preflight-blank'" ]; then
    gsettings reset org.gnome.desktop.interface cursor-theme
  fi
elif [ $hide_pointer = false ]; then
  [ ! -e "$labwc_settings" ] || { rm "$labwc_settings" && kill -HUP "$LABWC_PID"; }
elif [ -z "$WAYLAND_DISPLAY" ]; then
  "$(command -v unclutter-xfixes || echo unclutter)" --timeout 1 --hide-on-touch 9>&- &
elif [ -n "$SWAYSOCK" ]; then
  create_theme && swaymsg -q 'seat * xcursor_theme preflight-blank'
elif [ -n "$LABWC_PID" ]; then
  # Once the account has an environment file, labwc no longer reads the system's.
  create_theme && mkdir -p "${labwc_settings%/*}" && {
    [ -e "$labwc/environment" ] || cat /etc/xdg/labwc/environment 2>/dev/null
    printf '\nXCURSOR_THEME=preflight-blank\n'
  } >"$labwc_settings" && kill -HUP "$LABWC_PID"
fi

rotate_x11() {
  case $rotate in 90) side=right ;; 180) side=inverted ;; 270) side=left ;; esac
  for output in $(xrandr --current | awk -v side="$side" '
    { sub(/ \(.*/, "") } $2 == "connected" && /\+/ && $NF != side { print $1 }'); do
    xrandr --output "$output" --rotate "$side"
  done
}

rotate_wayland() {
  for output in $(wlr-randr | awk -v wanted=$transform '
    /^[^ ]/ { name = $1 } $1 == "Transform:" && $2 != wanted { print name }'); do
    wlr-randr --output "$output" --transform $transform
  done
}

# sway counts clockwise, and rotates only the touch input that is mapped to an output.
rotate_sway() {
  for output in $(swaymsg -pt get_outputs | awk -v wanted=$rotate '
    $1 == "Output" { name = $2 } $1 == "Transform:" && $2 != wanted { print name }'); do
    swaymsg -q "output $output transform $rotate; input type:touch map_to_output $output"
  done
}

# GNOME takes only a whole layout, without gaps or overlaps. Its shell depends on gjs, which is
# slow to start and therefore runs only after a change.
rotate_gnome() {
  service=org.gnome.Mutter.DisplayConfig
  state=$(busctl --user call $service /org/gnome/Mutter/DisplayConfig $service GetCurrentState) &&
    [ "$state" = "$handled_state" ] && return
  gjs -c '
    const { Gio, GLib } = imports.gi, transform = Number(ARGV[0]), TEMPORARY = 1, PHYSICAL = 2;
    const name = "org.gnome.Mutter.DisplayConfig", path = "/org/gnome/Mutter/DisplayConfig";
    const call = (method, args) => Gio.DBus.session.call_sync(name, path, name, method, args, null, 0, -1, null);
    const [serial, monitors, layout, options] = call("GetCurrentState", null).recursiveUnpack();

    const areas = layout.map(([x, y, scale, turned, primary, shownOn]) => {
      const outputs = shownOn.map(([connector]) => {
        const [, modes, settings] = monitors.find(([[other]]) => other == connector);
        const [mode, width, height] = modes.find(each => each[6]["is-current"]), kept = {};
        if (settings["is-underscanning"]) kept.underscanning = new GLib.Variant("b", true);
        for (const key of ["color-mode", "rgb-range"]) if (settings[key]) kept[key] = new GLib.Variant("u", settings[key]);
        return { request: [connector, mode, kept], width, height };
      });
      const { width, height } = outputs[0], divisor = options["layout-mode"] == PHYSICAL ? 1 : scale;
      const size = (axis, turn) => Math.round(((axis + turn) % 2 ? height : width) / divisor);
      return { at: [x, y], scale, turned, primary, outputs, size };
    });
    // An area stays to the right of, or below, the same areas as before.
    const place = (area, axis) => Math.max(0, ...areas
      .filter(other => other.at[axis] + other.size(axis, other.turned) <= area.at[axis])
      .map(other => place(other, axis) + other.size(axis, transform)));

    // A temporary layout needs no confirmation, and ends with the session.
    if (areas.some(area => area.turned != transform)) {
      const rotated = areas.map(area =>
        [place(area, 0), place(area, 1), area.scale, transform, area.primary, area.outputs.map(each => each.request)]);
      const kept = {};
      if (options["supports-changing-layout-mode"]) kept["layout-mode"] = new GLib.Variant("u", options["layout-mode"]);
      call("ApplyMonitorsConfig", new GLib.Variant("(uua(iiduba(ssa{sv}))a{sv})", [serial, TEMPORARY, rotated, kept]));
    }' $((transform / 90)) && handled_state=$state &&
    touch "$XDG_RUNTIME_DIR/preflight-rotated-$PREFLIGHT_SESSION"
}

# Repeat, because other programs of the session start later, and a monitor that is switched off and
# on again loses its rotation. wlroots compositors blank the screen only through swayidle.
# XScreenSaver, which LXDE and LXQt start, ignores xset and overwrites its settings.
[ $rotate:$gnome != 0:true ] || exit 0
[ $rotate != 0 ] || [ -n "$WAYLAND_DISPLAY" ] || command -v xscreensaver >/dev/null || exit 0
! $gnome || wait_for_gnome
uid=$(id -u)
while session_lasts; do
  if pkill -x -U "$uid" "xscreensaver${WAYLAND_DISPLAY:+|swayidle}" 2>/dev/null; then stop_x11_blanking; fi
  if [ $rotate != 0 ]; then
    if $gnome; then rotate_gnome
    elif [ -n "$SWAYSOCK" ]; then rotate_sway
    elif [ -n "$WAYLAND_DISPLAY" ]; then rotate_wayland
    else rotate_x11
    fi
  fi 2>/dev/null
  sleep 5
done

// Write all of GNOME's monitors to stdout as one PNG or JPEG. capture.sh runs this with gjs.
//
// GNOME Shell reserves its screenshot interface for its own programs. So this works as the shell's
// screen recorder does, with the same packages: Mutter casts the desktop to PipeWire, and GStreamer
// encodes the first frame. Mutter ends a cast when its client leaves the bus, so even a killed
// capture leaves nothing behind.

const { Gio, GLib } = imports.gi;
const CAST = "org.gnome.Mutter.ScreenCast", CAST_PATH = "/org/gnome/Mutter/ScreenCast";
const DISPLAY = "org.gnome.Mutter.DisplayConfig", DISPLAY_PATH = "/org/gnome/Mutter/DisplayConfig";
const PHYSICAL_LAYOUT = 2;
const DISPLAY_DOWN = 6; // an exit code of capture.sh
const PATIENCE_S = 15;
const JPEG_ABOVE = Number(GLib.getenv("PREFLIGHT_JPEG_ABOVE"));
const PACKAGES = { // on Debian and on Fedora
  pipewiresrc: ["gstreamer1.0-pipewire", "pipewire-gstreamer"],
  videoconvert: ["gstreamer1.0-plugins-base", "gstreamer1-plugins-base"],
  pngenc: ["gstreamer1.0-plugins-good", "gstreamer1-plugins-good"],
};

function fail(cause, code = 1) {
  printerr(`cause: ${cause}`);
  imports.system.exit(code);
}

function failForPackages(packages) {
  const [debian, fedora] = [0, 1].map(system => packages.map(names => names[system]).join(" "));
  fail(`packages to capture GNOME are missing: install ${debian} (Debian, Ubuntu) or ${fedora} (Fedora)`);
}

function loadGStreamer() {
  let Gst;
  try {
    Gst = imports.gi.Gst;
  } catch {
    failForPackages([["gir1.2-gstreamer-1.0", "gstreamer1"], ...Object.values(PACKAGES)]);
  }
  Gst.init([]);
  const missing = Object.keys(PACKAGES).filter(element => !Gst.ElementFactory.find(element));
  const packages = missing.map(element => PACKAGES[element]);
  if (!GLib.find_program_in_path("pipewire")) packages.push(["pipewire wireplumber", "pipewire wireplumber"]);
  if (packages.length) failForPackages(packages);
  return Gst;
}

function call(service, path, iface, method, signature, ...args) {
  const body = signature ? new GLib.Variant(signature, args) : null;
  return Gio.DBus.session.call_sync(
    service, path, iface, method, body, null, Gio.DBusCallFlags.NO_AUTO_START, PATIENCE_S * 1000, null,
  ).recursiveUnpack();
}

function expectScreenOn() {
  const [powerSaving] = call(
    DISPLAY, DISPLAY_PATH, "org.freedesktop.DBus.Properties", "Get", "(ss)", DISPLAY, "PowerSaveMode");
  if (powerSaving > 0) fail("the screen is switched off", DISPLAY_DOWN);
}

// The width and height that enclose all monitors. Mutter's layouts always start at 0, 0.
function desktopSize() {
  const [, monitors, layout, options] = call(DISPLAY, DISPLAY_PATH, DISPLAY, "GetCurrentState");
  if (!layout.length) fail("the screen is switched off or unplugged", DISPLAY_DOWN);
  const corners = layout.map(([x, y, scale, transform, , [[connector]]]) => {
    const [, modes] = monitors.find(([[other]]) => other == connector);
    let [, width, height] = modes.find(mode => mode[6]["is-current"]);
    if (transform % 2) [width, height] = [height, width];
    const divisor = options["layout-mode"] == PHYSICAL_LAYOUT ? 1 : scale;
    return [x + Math.round(width / divisor), y + Math.round(height / divisor)];
  });
  return [0, 1].map(axis => Math.max(...corners.map(corner => corner[axis])));
}

// Return the PipeWire node of a new cast.
function startCast(width, height) {
  const [session] = call(CAST, CAST_PATH, CAST, "CreateSession", "(a{sv})", {});
  // In the top bar, a recording shows a dot while it lasts. Other casts show a button for five seconds.
  const options = { "is-recording": new GLib.Variant("b", true) };
  const [stream] = call(CAST, session, `${CAST}.Session`, "RecordArea", "(iiiia{sv})", 0, 0, width, height, options);

  const loop = new GLib.MainLoop(null, false);
  let node = null;
  Gio.DBus.session.signal_subscribe(null, `${CAST}.Stream`, "PipeWireStreamAdded", stream, null, 0,
    (_bus, _sender, _path, _iface, _signal, body) => {
      [node] = body.deepUnpack();
      loop.quit();
    });
  call(CAST, session, `${CAST}.Session`, "Start");
  GLib.timeout_add_seconds(GLib.PRIORITY_DEFAULT, PATIENCE_S, () => loop.quit());
  loop.run();
  if (node === null) fail("PipeWire does not answer: restart the machine");
  return node;
}

function takePng(Gst, node) {
  // If the cast ends early, PipeWire must not connect another source, such as a camera.
  const onlyThisNode = "props,node.dont-fallback=true,node.dont-reconnect=true";
  const pipeline = Gst.parse_launch(
    `pipewiresrc path=${node} stream-properties="${onlyThisNode}" ! videoconvert ` +
    "! video/x-raw,format=RGB ! pngenc snapshot=true ! fakesink name=sink sync=false");
  // If nothing connects the node, starting blocks for PipeWire's own time limit of 30 seconds.
  const deadline = GLib.get_monotonic_time() + PATIENCE_S * GLib.USEC_PER_SEC;
  pipeline.set_state(Gst.State.PLAYING);
  const timeLeft = Math.max(0, deadline - GLib.get_monotonic_time()) * Gst.USECOND;
  const end = pipeline.get_bus().timed_pop_filtered(timeLeft, Gst.MessageType.EOS | Gst.MessageType.ERROR);
  if (!end) fail("PipeWire delivered no picture: is wireplumber running?");
  const sample = pipeline.get_by_name("sink").last_sample; // stopping clears it
  pipeline.set_state(Gst.State.NULL);
  if (end.type == Gst.MessageType.ERROR) throw end.parse_error()[0];
  if (!sample) fail("GNOME ended the capture without a picture");
  const png = sample.get_buffer();
  return png.extract_dup(0, png.get_size());
}

// Return a JPEG if that pays, or else the PNG. GNOME Shell itself depends on GdkPixbuf.
function shrink(png) {
  if (!JPEG_ABOVE || png.length <= JPEG_ABOVE) return png;
  try {
    const stream = Gio.MemoryInputStream.new_from_bytes(new GLib.Bytes(png));
    const pixels = imports.gi.GdkPixbuf.Pixbuf.new_from_stream(stream, null);
    const [, jpeg] = pixels.save_to_bufferv("jpeg", ["quality"], ["90"]);
    return jpeg.length < png.length ? jpeg : png;
  } catch {
    return png;
  }
}

function writeToStdout(bytes) {
  const UnixOutputStream = Gio.UnixOutputStream ?? imports.gi.GioUnix.OutputStream; // moved in GLib 2.80
  new UnixOutputStream({ fd: 1, close_fd: false }).write_all(bytes, null);
}

function failFor(error) {
  if (error.matches?.(Gio.IOErrorEnum, Gio.IOErrorEnum.TIMED_OUT))
    fail(`GNOME did not answer within ${PATIENCE_S} s, so it may be frozen`, DISPLAY_DOWN);
  if (error.matches?.(Gio.DBusError, Gio.DBusError.NAME_HAS_NO_OWNER)) fail("GNOME has not finished starting");
  // Mutter gives the next two errors no code of their own.
  if (/Session creation inhibited/.test(error.message)) fail("GNOME is locked, or shows its sign-in screen", DISPLAY_DOWN);
  if (/connect pipewire/i.test(error.message))
    fail("PipeWire is not running: restart the machine, or start the account's services pipewire and wireplumber");
  fail(`cannot capture GNOME: ${error.message}`);
}

try {
  const Gst = loadGStreamer();
  expectScreenOn();
  const png = takePng(Gst, startCast(...desktopSize()));
  writeToStdout(shrink(png));
} catch (error) {
  failFor(error);
}

-- Written by preflight/linux-kiosk. Runs inside mpv: it keeps the window large,
-- logs the files that are skipped, and shows the launcher that the others play.
--
-- While they do, it creates a file every second. The app's probe deletes that file, and so fails if
-- it has not come back. If mpv hangs, so does our request for a property.

package.path = "/etc/preflight/kiosk/?.lua"
local frames, picture = require("frames"), require("picture")
local slideshow = os.getenv("PREFLIGHT_SLIDES") and require("slideshow")

local folder = mp.get_property("working-directory") .. "/"
local path, name, position, loaded_at
local moved_at = -math.huge
local logged = {}

local function log_skip(cause, file)
  file = file or path
  if not logged[file] then mp.msg.warn("skipped " .. file .. ": " .. cause) end
  logged[file] = true
end

local function is_playing()
  local track = mp.get_property_native("current-tracks/video")
  local latest = mp.get_property_number("time-pos")
  if track and mp.get_property("video-out-params/w") and (track.image or latest ~= position) then
    position, moved_at = latest, mp.get_time()
  end
  -- A film of slides may have many seconds between two frames.
  local frame_s = 1 / (track and track["demux-fps"] or 1)
  return mp.get_time() - moved_at <= frame_s
end

-- If a busy mpv answers labwc late, its window keeps its first size in full screen. Asking again
-- cures that. We compare areas, because mpv does not know that a display is rotated.
-- After a start on a dark screen, the property has turned false, so we go by its first value.
local wants_fullscreen = mp.get_property_bool("fullscreen")
local function keep_size()
  local function area(of) return mp.get_property_number(of .. "-width", 0) * mp.get_property_number(of .. "-height", 0) end
  if wants_fullscreen and area("osd") > 0 and area("osd") < area("display") / 2 then
    mp.set_property_bool("fullscreen", false)
    mp.add_timeout(1, function() mp.set_property_bool("fullscreen", true) end)
  end
end
mp.add_periodic_timer(2, keep_size)

-- mpv waits for a hook, whereas an event may arrive when it has gone on to the next file.
mp.add_hook("on_load", 50, function()
  path, position = mp.get_property("path"), nil
  name = path:sub(1, #folder) == folder and path:sub(#folder + 1) or path
end)

-- A single film rewinds, which is quicker than opening it again. An animated GIF rewinds until it
-- has had a picture's time.
local may_rewind = not mp.get_property_bool("option-info/loop-file/set-from-commandline")
local function decide_rewind()
  local track = mp.get_property_native("current-tracks/video")
  if not (may_rewind and track and mp.get_property("video-out-params/w")) or track.image then return end
  local length = mp.get_property_number("duration", 0)
  local loops_alone = mp.get_property_number("playlist-count") == 1 and mp.get_property("loop-playlist") == "inf"
  local shown_at_end = mp.get_time() - loaded_at + mp.get_property_number("time-remaining", 0)
  local has_time = track.codec == "gif" and shown_at_end < mp.get_property_number("image-display-duration")
  mp.set_property("file-local-options/loop-file", (has_time or loops_alone and length > 1) and "inf" or "no")
end

-- Each round comes here.
mp.register_event("playback-restart", function()
  position = nil
  decide_rewind()
end)

-- A film keeps the decoder that it first got. If mpv searched in each round, the libraries of the absent
-- ones would write to the log each time, which no --msg-level prevents.
local decoders = {} -- by path
mp.register_event("playback-restart", function()
  decoders[path] = decoders[path] or mp.get_property("hwdec-current")
end)
mp.add_hook("on_preloaded", 50, function()
  if decoders[path] then mp.set_property("file-local-options/hwdec", decoders[path]) end
end)

-- Sound alone would leave the screen black. With no track selected, mpv skips the file.
mp.add_hook("on_preloaded", 50, function()
  loaded_at = mp.get_time()
  for _, track in ipairs(mp.get_property_native("track-list")) do
    if track.image then picture.prepare() end
    if track.type == "video" then return end
  end
  log_skip("it has no picture")
  mp.set_property("file-local-options/aid", "no")
end)

mp.register_event("end-file", function(event)
  if event.reason == "error" then log_skip(event.file_error or "it cannot be played") end
end)

-- The launcher shows the first line in its status, and the second in its health check too.
local details_path, written = os.getenv("PREFLIGHT_DETAILS"), nil
local function write_details()
  local figures, stutter = frames.describe()
  local remarks = slideshow and slideshow.remarks() or {}
  if stutter then table.insert(remarks, stutter) end
  local text = figures .. "\n" .. table.concat(remarks, "; "):gsub("\n", " ") .. "\n"
  local file = details_path and text ~= written and io.open(details_path .. ".new", "w")
  if not file then return end
  file:write(text)
  if file:close() and os.rename(details_path .. ".new", details_path) then written = text end
end

if slideshow then
  slideshow.on_skip = log_skip
  mp.add_timeout(0, slideshow.follow_clock)
end

-- The heartbeat comes last, so that it stops if anything before it fails.
mp.add_periodic_timer(1, function()
  if slideshow and slideshow.follow_clock() then decide_rewind() end
  frames.sample(name)
  write_details()
  local file = (is_playing() or slideshow and slideshow.may_rest()) and io.open(os.getenv("PREFLIGHT_PLAYING"), "w")
  if file then file:close() end
end)

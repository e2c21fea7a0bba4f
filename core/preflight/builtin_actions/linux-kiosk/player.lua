-- Written by preflight/linux-kiosk. Runs inside mpv: it keeps the window large, logs the files that
-- are skipped, and shows the launcher that the others play.
--
-- While they do, it creates a file every second. The app's probe deletes that file, and so fails if
-- it has not come back. If mpv hangs, so does our request for a property.

local path, position
local moved_at = -math.huge
local logged = {}

local function log_skip(cause)
  if not logged[path] then mp.msg.warn("skipped " .. path .. ": " .. cause) end
  logged[path] = true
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
end)

-- The fast profile's scaler makes a large poster's text jagged. Films keep it, for slow machines.
local function scale_smoothly()
  if mp.get_property("dscale") ~= "bilinear" then return end
  mp.set_property("file-local-options/dscale", "hermite")
  mp.set_property("file-local-options/correct-downscaling", "yes")
end

-- A single film rewinds, which is quicker than opening it again. Each round comes here.
mp.register_event("playback-restart", function()
  local loops_alone = mp.get_property_number("playlist-count") == 1 and mp.get_property("loop-playlist") == "inf"
  if loops_alone and mp.get_property_number("duration", 0) > 1 and mp.get_property("video-out-params/w") then
    mp.set_property("file-local-options/loop-file", "inf")
    position = nil
  end
end)

-- Sound alone would leave the screen black. With no track selected, mpv skips the file.
mp.add_hook("on_preloaded", 50, function()
  for _, track in ipairs(mp.get_property_native("track-list")) do
    if track.image then scale_smoothly() end
    if track.type == "video" then return end
  end
  log_skip("it has no picture")
  mp.set_property("file-local-options/aid", "no")
end)

mp.register_event("end-file", function(event)
  if event.reason == "error" then log_skip(event.file_error or "it cannot be played") end
end)

mp.add_periodic_timer(1, function()
  local file = is_playing() and io.open(os.getenv("PREFLIGHT_PLAYING"), "w")
  if file then file:close() end
end)

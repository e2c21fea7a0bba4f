-- Written by preflight/linux-kiosk. A part of player.lua, which measures how smoothly films play.
--
-- Each film has the share of frames that it dropped in its latest ten seconds on the screen. For a
-- short film, those add up over several rounds.

local SPAN_S = 10
local STUTTER_PERCENT = 20

local frames = {}
local films = {} -- by name
local decoder, previous

-- mpv counts afresh in each round, and may drop a few frames as it starts.
mp.register_event("playback-restart", function() previous = nil end)

-- A monitor that hours.sh has switched off takes no frames, which says nothing about the film.
local function is_dark()
  return require("mp.utils").file_info(os.getenv("XDG_RUNTIME_DIR") .. "/preflight-darkened")
end

local function read_counters()
  local track = mp.get_property_native("current-tracks/video")
  local time, fps = mp.get_property_number("time-pos"), mp.get_property_number("estimated-vf-fps")
  if not (track and time and fps) or track.image or track.codec == "gif" or is_dark() then return nil end
  local dropped = mp.get_property_number("frame-drop-count", 0) + mp.get_property_number("decoder-frame-drop-count", 0)
  return { time = time, fps = fps, dropped = dropped }
end

function frames.sample(name)
  local before, now = previous, read_counters()
  previous = now
  if not (before and now) or now.time <= before.time or now.dropped < before.dropped then return end
  decoder = mp.get_property("hwdec-current", "no")
  local film = films[name] or { seconds = 0, dropped = 0 }
  films[name] = film
  film.seconds = film.seconds + now.time - before.time
  film.dropped = film.dropped + now.dropped - before.dropped
  if film.seconds >= SPAN_S then
    film.percent = math.min(100, math.floor(100 * film.dropped / (film.seconds * now.fps) + 0.5))
    film.seconds, film.dropped = 0, 0
  end
end

-- Return the figures of the worst film, and a remark if it stutters.
function frames.describe()
  if not decoder then return "no film has played yet" end
  local worst, percent = nil, -1
  for name, film in pairs(films) do
    if (film.percent or -1) > percent then worst, percent = name, film.percent end
  end
  local figures = "decoder: " .. (decoder == "no" and "software" or decoder)
  if worst then figures = ("%s, %d %% of frames dropped"):format(figures, percent) end
  if percent < STUTTER_PERCENT then return figures end
  return figures, ("'%s' stutters: give the kiosk a lower resolution, or export a smaller film"):format(worst)
end

return frames

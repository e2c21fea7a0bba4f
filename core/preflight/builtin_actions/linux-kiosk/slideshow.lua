-- Written by preflight/linux-kiosk. A part of player.lua, which keeps the slides that are due in
-- mpv's playlist. mpv starts with none, so a fault in here shows nothing early.
--
-- It looks at the clock again and again, and sets no timer. So a boot, summer time and a corrected
-- clock need no code of their own. An entry of the playlist is a file, or "FILE/3" for a PDF's page.
--
-- If every ordinary entry has failed, those with [otherwise] join them. The failed ones stay in the
-- playlist, so a film whose fault was only passing comes back by itself.

local names, pdf = require("slide_names"), require("pdf")

local MAX_NAMED = 3

local slideshow = {} -- player.lua adds on_skip, which logs
local folder = mp.get_property("working-directory") .. "/"
local slides, unreadable, due = {}, {}, {}
local entries = {} -- by path: the slide, any page, and whether it failed in its latest round
local playlist, last_minute, loaded, is_drawing, has_shown

local list = assert(io.open(os.getenv("PREFLIGHT_SLIDES") .. "/files"))
for name in list:read("*a"):gmatch("%./([^%z]+)") do
  if names.is_slide(name) then
    local slide = names.read(name)
    if slide then table.insert(slides, slide) else table.insert(unreadable, "'" .. name .. "'") end
  end
end
list:close()

local function find_due(moment)
  local ordinary, fallbacks = {}, {}
  for _, slide in ipairs(slides) do
    if names.is_due(slide, moment) then table.insert(slide.otherwise and fallbacks or ordinary, slide) end
  end
  return ordinary, fallbacks
end

-- Add slides to those that are due, and their entries to paths.
local function add_due(chosen, paths)
  for _, slide in ipairs(chosen) do
    table.insert(due, slide)
    local file = folder .. slide.name
    if file:lower():match("%.pdf$") and (slide.pages or 0) == 0 then -- poppler may have been installed since
      slide.pages, slide.fault = pdf.count_pages(file)
      if slide.fault then slideshow.on_skip(slide.fault, file) end
    end
    for page = 1, slide.pages or 1 do
      local path = slide.pages and file .. "/" .. page or file
      entries[path] = entries[path] or { slide = slide, page = slide.pages and page }
      table.insert(paths, path)
    end
  end
end

local function have_all_failed(paths)
  for _, path in ipairs(paths) do
    if not entries[path].has_failed then return false end
  end
  return true
end

-- A slide that is still due plays on. The playlist then begins with it, which in a loop is the same order.
local function play(paths)
  local current, kept = mp.get_property("path"), nil
  for index, path in ipairs(paths) do
    -- A failing entry may end before our next command, and leave mpv idle.
    if path == current and not entries[path].has_failed then kept = index end
  end
  mp.command(kept and "playlist-clear" or "stop")
  for step = kept and 1 or 0, #paths - 1 do
    mp.commandv("loadfile", paths[((kept or 1) + step - 1) % #paths + 1], "append")
  end
  if mp.get_property_bool("shuffle") then mp.command("playlist-shuffle") end
  if not kept and #paths > 0 then mp.commandv("playlist-play-index", 0) end
end

-- Return whether the playlist has changed.
function slideshow.follow_clock()
  os.time(os.date("*t")) -- only this makes the C library notice a new time zone
  local minute = os.date("%Y-%m-%d %H:%M")
  if minute == last_minute then return false end
  local ordinary, fallbacks = find_due(names.moment(os.date("*t")))
  local paths, former = {}, playlist
  due = {}
  add_due(ordinary, paths)
  if have_all_failed(paths) then add_due(fallbacks, paths) end
  playlist, last_minute = table.concat(paths, "\0"), minute
  if playlist ~= former then play(paths) end
  return playlist ~= former
end

-- Without a cause, the entry has played.
local function set_fault(entry, cause)
  if (cause ~= nil) == (entry.has_failed or false) then return end
  entry.has_failed, entry.slide.fault = cause ~= nil, cause
  last_minute = nil -- so that follow_clock chooses again
end

-- mpv keeps the previous picture on the screen while this hook lasts.
mp.add_hook("on_load", 60, function(hook)
  local entry = entries[mp.get_property("path")]
  loaded = entry
  if not entry then return end
  if entry.slide.seconds then mp.set_property_number("file-local-options/image-display-duration", entry.slide.seconds) end
  if not entry.page or entry.has_failed then return end -- then mpv finds no such file, and goes on
  hook:defer()
  is_drawing = true
  pdf.draw(folder .. entry.slide.name, entry.page, function(picture)
    if picture then
      mp.set_property("stream-open-filename", picture)
    else
      set_fault(entry, "page " .. entry.page .. " cannot be drawn: export the file again")
      slideshow.on_skip(entry.slide.fault)
    end
    is_drawing = false
    hook:cont()
  end)
end)

mp.register_event("playback-restart", function()
  has_shown = true
  -- A picture that cannot be decoded comes here too, with the video-out-params of the previous one.
  if loaded and mp.get_property("video-dec-params/w") then set_fault(loaded, nil) end
end)

-- A page that has failed is never tried again, so only its drawing counts.
mp.register_event("end-file", function(event)
  if not loaded or loaded.page or event.reason ~= "error" then return end
  set_fault(loaded, (event.file_error or "it cannot be played") .. ": copy or export it again")
end)

-- Return whether it is no fault that nothing plays just now.
function slideshow.may_rest() return #due == 0 or is_drawing and has_shown end

local function first_few(texts)
  local more = #texts > MAX_NAMED and (" and %d more"):format(#texts - MAX_NAMED) or ""
  return table.concat(texts, ", ", 1, math.min(#texts, MAX_NAMED)) .. more
end

function slideshow.remarks()
  local remarks, faults = {}, {}
  if #due == 0 then table.insert(remarks, "no slide is due, so the screen is black: add one with [otherwise] in its name") end
  if #unreadable > 0 then
    local fix = "write them like [until 2027-03-14 mon-fri 11.00-14.00 30s]"
    table.insert(remarks, ("cannot read the brackets of %s: %s"):format(first_few(unreadable), fix))
  end
  for _, slide in ipairs(due) do
    if slide.fault then table.insert(faults, ("'%s' (%s)"):format(slide.name, slide.fault)) end
  end
  if #faults > 0 then table.insert(remarks, "cannot show " .. first_few(faults)) end
  return remarks
end

return slideshow

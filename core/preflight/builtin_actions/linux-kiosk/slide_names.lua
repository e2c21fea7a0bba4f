-- Written by preflight/linux-kiosk. A part of slideshow.lua, which reads the names of files: whether
-- one is a slide, and what its square brackets say.
--
-- The controller's kiosk/slide_names.py and kiosk/media.py have the same rules, for their warnings.

local DAYS = { "mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays" }
local DAY_MINUTES = 1440
local DATE = "%d%d%d%d%-%d%d%-%d%d"
local UNIT_SECONDS = { s = 1, sec = 1, secs = 1, second = 1, seconds = 1, min = 60, mins = 60, minute = 60, minutes = 60 }
local NO_SLIDE_SUFFIXES = " srt vtt ass ssa sub idx sup smi lrc sbv scc ttml dfxp stl txt md nfo rtf csv json xml log"
  .. " md5 sha1 sha256 sha512 sfv mhl aae xmp aac ac3 aiff dts eac3 flac m4a mka mp3 oga ogg opus wav wma "
local NO_SLIDE_NAMES = { "readme", "licen[cs]e", "md5sums", "sha%d+sums", "desktop%.ini", "icon\r", "~%$.*", ".*zone%.identifier" }

local names = {}

-- Subtitles, notes and the like are never due, so they do not keep [otherwise] away.
function names.is_slide(path)
  local name = path:lower():match("[^/]*$")
  for _, pattern in ipairs(NO_SLIDE_NAMES) do
    if name:match("^" .. pattern .. "$") then return false end
  end
  return not NO_SLIDE_SUFFIXES:find(" " .. (name:match("%.(%w+)$") or "") .. " ", 1, true)
end

local function read_date(word)
  local year, month, day = (word or ""):match("^(%d%d%d%d)%-(%d%d)%-(%d%d)$")
  if not year or year == "0000" then return nil end
  local is_leap = year % 4 == 0 and (year % 100 ~= 0 or year % 400 == 0)
  local length = ({ 31, is_leap and 29 or 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 })[tonumber(month)]
  return length and tonumber(day) >= 1 and tonumber(day) <= length and word
end

local function read_day(word)
  for number, day in ipairs(DAYS) do
    if #word >= 2 and day:sub(1, #word) == word then return number end
  end
end

local function read_days(word)
  local first, last = word:match("^(%a+)%-(%a+)$")
  first, last = read_day(first or word), read_day(last or word)
  return first and last and { first = first, last = last }
end

local function on_24_hour_clock(time)
  local hour, minute, half = time:match("^(%d%d?)[.:]([0-5]%d)([ap])m$")
  if not hour then hour, half = time:match("^(%d%d?)([ap])m$") end
  if not hour or tonumber(hour) < 1 or tonumber(hour) > 12 then return time end
  return ("%02d:%s"):format(hour % 12 + (half == "p" and 12 or 0), minute or "00")
end

local function read_times(typed)
  local word = typed:gsub("[^-]+", on_24_hour_clock)
  for time in typed:gmatch("[^-]+") do
    local hour = tonumber(time:match("^(%d%d?)[.:]%d%d$") or 0)
    if word ~= typed and hour >= 1 and hour <= 12 then return nil end -- 7.00-9pm lacks an am or pm
  end
  local hour, minute, end_hour, end_minute = word:match("^(%d%d?)[.:]([0-5]%d)%-(%d%d?)[.:]([0-5]%d)$")
  if not hour then return nil end
  local start, stop = hour * 60 + minute, end_hour * 60 + end_minute
  local lacks_pm = stop < start and #end_hour == 1 -- 9.00-5.00, unlike 22.00-02.00
  if start >= DAY_MINUTES or stop > DAY_MINUTES or start == stop or lacks_pm then return nil end
  return { start = start, stop = stop > start and stop or stop + DAY_MINUTES }
end

local function read_word(word)
  if word == "otherwise" then return word, true end
  local count, unit = word:match("^0*([1-9]%d*)(%a+)$")
  if UNIT_SECONDS[unit] then return "seconds", count * UNIT_SECONDS[unit] end
  if word:match("^%a") then return "days", read_days(word) end
  return "times", read_times(word)
end

-- Take the next part from the words, and return its kind and value.
local function take_part(words)
  local word = table.remove(words, 1)
  if word == "from" or word == "until" then
    local following = table.remove(words, 1) or ""
    if word == "until" or read_date(following) or not following:find("-", 1, true) then return word, read_date(following) end
    return read_word(following) -- from 9am to 5pm
  end
  if not read_date(word) then return read_word(word) end
  if words[1] ~= "until" then -- a single date is also the last day
    table.insert(words, 1, word)
    table.insert(words, 1, "until")
  end
  return "from", word
end

-- Return the words of a text that has a space at each end, in their standard spelling.
local function standard_words(text)
  text = text:gsub("\194\160", " "):gsub("\226\128\175", " "):gsub("\226\128[\147\148]", "-") -- no-break spaces, and dashes
  text = text:gsub("[ ,;]+", " "):gsub(" ?%- ?", "-")
  text = text:gsub("([ -])(%d%d?)%. ?(%d%d?)%. ?(%d%d%d%d)", "%1%4-%3-%2")
  text = text:gsub("(%d%d%d%d)%-(%d%d?)%-(%d%d?)", function(year, month, day)
    return ("%s-%02d-%02d"):format(year, tonumber(month), tonumber(day))
  end)
  text = text:gsub("(" .. DATE .. ")%-(" .. DATE .. ")", "%1 until %2"):gsub(" to (" .. DATE .. ")", " until %1"):gsub(" to ", "-")
  text = text:gsub("(%d) ?([ap])%.?m%.?", "%1%2m")
  text = text:gsub("(%d) (%a+) ", function(digit, unit) return UNIT_SECONDS[unit] and digit .. unit .. " " end)
  local words = {}
  for word in text:gmatch("[^ ]+") do table.insert(words, word) end
  return words
end

-- Return the rule in the name of one file or folder, or nil if it cannot be read.
local function read_rule(name)
  local text = ""
  local rest = name:gsub("%[([^%[%]]*)%]", function(inside)
    text = text .. inside:lower() .. " "
    return ""
  end)
  if rest:find("[%[%]]") then return nil end
  if text == "" then return {} end

  local words, rule, previous = standard_words(" " .. text), {}, nil
  while words[1] do
    local kind, value = take_part(words)
    local is_list = kind == "days" or kind == "times"
    if not value or rule[kind] and not (is_list and kind == previous) then return nil end
    if is_list then
      rule[kind] = rule[kind] or {}
      table.insert(rule[kind], value)
    else
      rule[kind] = value
    end
    previous = kind
  end
  if not previous or rule["until"] and (rule.from or "") > rule["until"] then return nil end
  return rule
end

-- Return a slide with the rules of its folders and its own, or nil if one cannot be read.
function names.read(path)
  local slide = { name = path, rules = {} }
  for name in path:gmatch("[^/]+") do
    local rule = read_rule(name)
    if not rule then return nil end
    table.insert(slide.rules, rule)
    slide.seconds, slide.otherwise = rule.seconds or slide.seconds, rule.otherwise or slide.otherwise
  end
  return slide
end

local function has_day(rule, day)
  if day.date < (rule.from or day.date) or day.date > (rule["until"] or day.date) then return false end
  for _, days in ipairs(rule.days or {}) do
    if (day.weekday - days.first) % 7 <= (days.last - days.first) % 7 then return true end
  end
  return not rule.days
end

local function has_minute(rule, minute)
  for _, times in ipairs(rule.times or { { start = 0, stop = DAY_MINUTES } }) do
    if times.start <= minute and minute < times.stop then return true end
  end
  return false
end

-- Turn a result of os.date("*t") into the argument of is_due.
function names.moment(now)
  local function day(offset)
    local noon = os.time({ year = now.year, month = now.month, day = now.day + offset, hour = 12 })
    return { date = os.date("%Y-%m-%d", noon), weekday = tonumber(os.date("%w", noon)) }
  end
  return { today = day(0), yesterday = day(-1), minute = now.hour * 60 + now.min }
end

-- A period belongs to the day on which it starts, so yesterday's may still last.
function names.is_due(slide, moment)
  for _, rule in ipairs(slide.rules) do
    local since_today = has_day(rule, moment.today) and has_minute(rule, moment.minute)
    local since_yesterday = has_day(rule, moment.yesterday) and has_minute(rule, moment.minute + DAY_MINUTES)
    if not (since_today or since_yesterday) then return false end
  end
  return true
end

return names

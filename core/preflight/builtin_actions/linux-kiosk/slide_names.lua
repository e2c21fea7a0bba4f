-- Written by preflight/linux-kiosk. A part of slideshow.lua, which reads the names of files: whether
-- one is a slide, and what its square brackets say.
--
-- The controller's kiosk/slide_names.py and kiosk/media.py have the same rules, for their warnings.

local DAYS = { "mondays", "tuesdays", "wednesdays", "thursdays", "fridays", "saturdays", "sundays" }
local DAY_MINUTES = 1440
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
    if #word >= 3 and day:sub(1, #word) == word then return number end
  end
end

local function read_days(word)
  local first, last = word:match("^(%a+)%-(%a+)$")
  first, last = read_day(first or word), read_day(last or word)
  return first and last and { first = first, last = last }
end

local function read_times(word)
  local hour, minute, end_hour, end_minute = word:match("^(%d%d?)[.:]([0-5]%d)%-(%d%d?)[.:]([0-5]%d)$")
  if not hour then return nil end
  local start, stop = hour * 60 + minute, end_hour * 60 + end_minute
  local lacks_pm = stop < start and #end_hour == 1 -- 9.00-5.00, unlike 22.00-02.00
  if start >= DAY_MINUTES or stop > DAY_MINUTES or start == stop or lacks_pm then return nil end
  return { start = start, stop = stop > start and stop or stop + DAY_MINUTES }
end

local function read_part(word, next_word)
  if word == "from" or word == "until" then return word, read_date(next_word()) end
  if word == "otherwise" then return word, true end
  if word:match("^0*[1-9]%d*s$") then return "seconds", tonumber(word:sub(1, -2)) end
  if word:match("^%a") then return "days", read_days(word) end
  return "times", read_times(word)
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
  text = text:gsub("\194\160", " "):gsub("\226\128[\147\148]", "-") -- a no-break space, and dashes
  text = text:gsub("[ ,;]+", " "):gsub(" ?%- ?", "-"):gsub("(%d) s ", "%1s ")

  local rule, previous = {}, nil
  local next_word = text:gmatch("[^ ]+")
  for word in next_word do
    local kind, value = read_part(word, next_word)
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

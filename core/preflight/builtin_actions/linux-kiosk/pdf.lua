-- Written by preflight/linux-kiosk. A part of slideshow.lua, which has poppler draw a PDF's pages.
--
-- The pictures are kept in memory, where they wear no SD card. player.sh empties their folder.

local utils = require("mp.utils")

local MAX_PAGES = 100 -- as in kiosk/try_media.sh
local MAX_KEPT_BYTES = 32e6
local LIMITS = "timeout -s KILL 120 prlimit --cpu=20 --as=1000000000 --fsize=16000000 --core=0"

local pdf = {}
local folder = os.getenv("PREFLIGHT_SLIDES")
local kept, kept_count, kept_bytes = {}, 0, 0

-- No shell reads this, and the files' names stay whole.
local function limited(command, ...)
  local args = {}
  for word in (LIMITS .. " " .. command):gmatch("%S+") do table.insert(args, word) end
  for _, file in ipairs({ ... }) do table.insert(args, file) end
  return { name = "subprocess", args = args, playback_only = false, capture_stdout = true, capture_stderr = true }
end

-- Return the number of pages, or 0 and the cause.
function pdf.count_pages(file)
  local result = mp.command_native(limited("pdfinfo", file))
  local pages = tonumber(("\n" .. result.stdout):match(".*\nPages: +(%d+)") or 0) -- the last, after any title
  -- mpv turns the exit code 127, for a missing program, into this error.
  if result.error_string == "init" then return 0, "it needs the package poppler-utils: install that, and restart the player" end
  if pages == 0 then return 0, "it is damaged or locked: export it again, without a password" end
  if pages > MAX_PAGES then return 0, "it has over " .. MAX_PAGES .. " pages: split it" end
  return pages
end

-- Call back with the page's picture, or with nil. Its longer side is that of the screen.
function pdf.draw(file, page, on_done)
  local side = math.max(mp.get_property_number("display-width") or 1920, mp.get_property_number("display-height") or 0)
  local command = ("pdftoppm -q -cropbox -singlefile -jpeg -jpegopt quality=95 -scale-to %d -f %d"):format(side, page)
  local key = command .. " " .. file
  if kept[key] then return on_done(kept[key]) end
  local stem = folder .. "/" .. kept_count -- the next page overwrites one that is not kept
  mp.command_native_async(limited(command, file, stem), function(has_run, result)
    local info = has_run and result.status == 0 and utils.file_info(stem .. ".jpg")
    if info and kept_bytes + info.size <= MAX_KEPT_BYTES then
      kept[key], kept_count, kept_bytes = stem .. ".jpg", kept_count + 1, kept_bytes + info.size
    end
    on_done(info and stem .. ".jpg")
  end)
end

return pdf

-- Written by preflight/linux-kiosk. A part of player.lua, which has mpv show a picture smoothly, the
-- right way round, and at a size that the GPU takes. Its options last until the next file.

local picture = {}

-- The fast profile's scaler makes a large poster's text jagged. Films keep it, for slow machines.
--
-- mpv 0.40 leaves a part of a scaler's table unset if that has six taps, which can draw a black grid.
-- The taps are 2 * radius * the factor of shrinking, rounded up, so a radius over 3 is safe at any size.
-- The radius is set first and restored last, since mpv may redraw between two of these steps.
local function scale_smoothly()
  if mp.get_property("dscale") ~= "bilinear" then return end
  mp.set_property("file-local-options/dscale-radius", "3.1")
  mp.set_property("file-local-options/dscale", "lanczos")
  mp.set_property("file-local-options/correct-downscaling", "yes")
end

-- A GPU shows blue in place of a picture that exceeds its largest texture: 2,048 pixels on a
-- Raspberry Pi 3, and 4,096 on a Pi 4. The box is square, so no rotation matters.
local function shrinking_filter()
  local width, height = mp.get_property_number("display-width"), mp.get_property_number("display-height")
  local side = math.max(2048, width or 4096, height or 0)
  for _, option in ipairs({ "video-unscaled", "video-crop", "video-zoom", "panscan" }) do
    -- These args show a part of the picture, which needs more of its pixels.
    if mp.get_property_bool("option-info/" .. option .. "/set-from-commandline") then side = math.max(side, 4096) end
  end
  return ("scale='min(iw,%d)':'min(ih,%d)':force_original_aspect_ratio=decrease"):format(side, side)
end

-- Return a JPEG's EXIF data, or nil. Each segment before the pixels has a marker and a length.
local function read_exif(file)
  if file:read(2) ~= "\255\216" then return nil end
  while true do
    local start, marker, high, low = (file:read(4) or ""):byte(1, 4)
    if start ~= 0xFF or not low or marker == 0xDA then return nil end
    local body = file:read(math.max(0, high * 256 + low - 2)) or ""
    if marker == 0xE1 and body:sub(1, 6) == "Exif\0\0" then return body:sub(7) end
  end
end

-- EXIF data has TIFF's layout: the byte order, and the offset of a counted list of 12-byte entries.
local function find_orientation(exif)
  local function number(offset, size)
    local bytes, value = exif:sub(offset + 1, offset + size), 0
    if exif:sub(1, 2) == "II" then bytes = bytes:reverse() end
    for index = 1, #bytes do value = value * 256 + bytes:byte(index) end
    return value
  end
  local list = math.min(number(4, 4), #exif)
  for entry = list + 2, list + 12 * number(list, 2), 12 do
    if number(entry, 2) == 0x0112 then return number(entry + 8, 2) end
  end
end

-- mpv 0.40 turns a JPEG as its orientation says, but leaves out the flip that four of the eight need.
local function needs_flip()
  local file = mp.get_property("video-rotate") ~= "no" and io.open(mp.get_property("stream-open-filename"), "rb")
  if not file then return false end
  local orientation = find_orientation(read_exif(file) or "")
  file:close()
  return orientation == 2 or orientation == 4 or orientation == 5 or orientation == 7
end

function picture.prepare()
  local graph = shrinking_filter() .. (needs_flip() and ",vflip" or "")
  local filters = mp.get_property_native("vf") -- the user's come first, and get the original
  table.insert(filters, { name = "lavfi", params = { graph = graph } })
  mp.set_property_native("file-local-options/vf", filters)
  scale_smoothly()
end

return picture

player:
  language: de
  volume: 70
  subtitles: false

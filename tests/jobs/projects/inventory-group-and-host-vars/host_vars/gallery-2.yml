player:
  language: "no"
  subtitles: true

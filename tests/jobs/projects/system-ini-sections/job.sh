#!/bin/bash
# The same key is set differently in two sections of an INI file, and a new key is added.
cat >/etc/player.ini <<'END'
[video]
enabled = false
;width = 800

[audio]
enabled = true
volume = 100
END
apply site.yml
prints 'true 1920 false 100 hdmi' python3 -c '
import configparser
ini = configparser.ConfigParser()
ini.read("/etc/player.ini")
print(*ini["video"].values(), *(ini["audio"][key] for key in ("enabled", "volume", "device")))'

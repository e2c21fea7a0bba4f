"""Print the settings as the player reads them."""

import configparser

config = configparser.ConfigParser()
config.read("/etc/player.ini")
print(
    config["audio"]["enabled"],
    config["video"]["enabled"],
    config["audio"]["device"],
    config["video"]["device"],
)

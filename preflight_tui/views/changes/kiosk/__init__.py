"""What ``linux-kiosk`` changes, in the words of its user. Only ``describers`` imports it."""

USES = "preflight/linux-kiosk"

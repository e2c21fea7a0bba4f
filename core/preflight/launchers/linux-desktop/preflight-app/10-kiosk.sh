# All that the launcher knows of linux-kiosk. Another playbook may upgrade the launcher alone, so
# these functions rely only on what a kiosk of release 0.14.0 has.
#
# Sets:
#   $hidden: the paths that the kiosk's service hides, as a property for systemd-run

# --- The kiosk

# Succeed if the app is the kiosk's player or server, whose command names one of the kiosk's files.
is_kiosk_app() { grep -qs '^set -- .*/etc/preflight/kiosk/' "$app/next/settings"; }

# What a kiosk's session cannot start, a launcher from outside that session must not start either.
kiosk_hides_paths() { hidden=$(grep -s ^InaccessiblePaths= /etc/systemd/system/preflight-kiosk.service); }

print_kiosk_outputs() {
  if [ -x /etc/preflight/kiosk/outputs.sh ]; then /etc/preflight/kiosk/outputs.sh status | plain_lines; fi
}

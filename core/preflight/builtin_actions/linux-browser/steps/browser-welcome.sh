# Write the policies that turn off BROWSER's welcome screens. $1 is check or apply.
# shellcheck shell=sh
# shellcheck disable=SC2086 # lists are split into words on purpose

mode=$1
missing() {
  [ ! -e "$1" ] && [ ! -L "$1" ] || return 1
  [ "$mode" = apply ] || { echo "$1 would be created"; exit 1; }
  mkdir -p "${1%/*}" || exit 2
}
write() { printf '%s\n' "$2" >"$1.new" && mv "$1.new" "$1" || exit 2; }
umask 022

policies=/etc/firefox/policies/policies.json
start='{"policies": {
  "OverrideFirstRunPage": "", "OverridePostUpdatePage": "", "DontCheckDefaultBrowser": true,
  "DisableTelemetry": true, "SkipTermsOfUse": true, "UserMessaging": {"SkipOnboarding": true}'
with_autoplay=$(printf '%s,\n  %s' "$start" '"Permissions": {"Autoplay": {"Default": "allow-audio-video"}}')
# Earlier releases wrote the file with fewer policies. Any other content is the user's.
outdated() {
  [ ! -L $policies ] || return 1
  case $(cat $policies) in "$(printf '%s\n}}' "$start")" | "$(printf '%s\n}}' "$with_autoplay")") ;; *) return 1 ;; esac
  [ "$mode" = apply ] || { echo "$policies would get the newer policies"; exit 1; }
}
case $BROWSER in
  *firefox*)
    folders=
    if missing $policies || outdated; then write $policies "$(printf '%s,\n  "TranslateEnabled": false\n}}' "$with_autoplay")"; fi ;;
  *edge*) folders=/etc/opt/edge ;;
  *chrome*) folders=/etc/opt/chrome ;;
  *) folders='/etc/chromium /etc/chromium-browser' ;; # Ubuntu's snap reads the second
esac
[ ! -e /etc/preflight/kiosk/settings ] || folders= # linux-kiosk has a policy for its account alone
for folder in $folders; do
  file=$folder/policies/managed/preflight.json
  if missing $file; then write $file '{"TranslateEnabled": false}'; fi
done

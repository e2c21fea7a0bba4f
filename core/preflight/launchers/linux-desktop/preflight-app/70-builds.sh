# Check new settings and builds, and put them into effect. This runs as root.
#
# Sets:
#   $twin: the app that runs the same as this new one
# Sets for itself: $address $advice $file $its_build $our_build $ours

# --- New settings and builds, as root

has_new_settings() {
  for file in settings environment; do
    if [ -e "$app/next/$file" ] && [ "$(cat "$app/next/$file")" != "$(cat "$app/$file" 2>&1)" ]; then return 0; fi
  done
  return 1
}

adopt_settings() {
  has_new_settings || return 0
  for file in environment settings; do
    cp -p "$app/next/$file" "$app/$file.new" && sync "$app/$file.new" && mv -f "$app/$file.new" "$app/$file" || exit
  done
}

find_in_path() { PATH=$PATH:/snap/bin:/usr/games && command -v "$program"; } # only for $(...)
is_in_path() { [ -f "$(find_in_path)" ]; }

has_crlf() {
  [ -f "$folder/$program" ] && head -c 256 "$folder/$program" 2>/dev/null | head -n 1 | grep -aq "^#!.*$(printf '\r')"
}

has_program() {
  read_settings "$app/next" || return 0
  ! has_crlf && { [ -f "$folder/$program" ] || is_in_path; }
}

# Print where a build has to put the program, unless the machine has it elsewhere.
print_program() {
  read_settings "$app/next" || return 0
  case $program in
    /*) realpath -ms "$program" ;;
    *) is_in_path || realpath -ms "$(realpath -m "$folder")/$program" ;;
  esac
}

require_program() {
  has_program && return
  if has_crlf; then die "$program has Windows line endings: save it with LF"; fi
  advice="check command"
  for file in "$folder"/*/"$program"; do
    [ ! -f "$file" ] || advice="it is at $file, so correct command, or raise strip_components for an archive"
  done
  die "$program is neither in $folder nor in the PATH: $advice"
}

# A missing tool would look like a server that never answers.
require_client() {
  for address in $wait_for $probe; do
    case $address in http*://*) has curl && continue ;; esac
    case $address in https://*) has openssl || die "$name cannot try $address: install curl" ;; esac
    has bash || die "$name cannot try $address: install bash"
  done
}

# Print what an app with these settings runs. A program in its folder counts by its content.
fingerprint() (
  read_settings "$1" || exit
  printf '%s\n' "$account" "$command_line"
  cat "$1/environment"
  cksum <"$folder/$program" || [ ! -d "$folder" ] || printf '%s\n' "$folder"
) 2>/dev/null

# A build's line ends with its digest. A new app has none before its first swap has ended.
has_other_build() {
  read -r our_build <"$app/build" && read -r its_build <"$1/build" && [ "${our_build##* }" != "${its_build##* }" ]
} 2>/dev/null

# Succeed, and set $twin, if this app is new and runs the same as another, as after a rename.
has_twin() {
  [ ! -e "$app/settings" ] && ours=$(fingerprint "$app/next") || return
  for twin in $(app_names); do
    if [ "$(fingerprint "$apps/$twin")" = "$ours" ] && ! has_other_build "$apps/$twin"; then return 0; fi
  done
  return 1
}

refuse_twin() {
  has_twin || return 0
  read_settings "$apps/$twin"
  die "$name would be a second copy of $twin: to rename it, first give $twin 'state: absent'," \
    "and give $name 'folder: $folder'; to run both, give them different args or environment"
}

# A build that was packed on Windows has no executable bits. Give them to the scripts and programs
# that the swap has brought. head prints a line with each file's name, and then its first bytes.
make_programs_executable() {
  read_settings "$app/next" || return 0
  find -H "$folder" -type f ! -perm -u+x -cnewer "$app/held" -exec head -vc4 {} + |
    LC_ALL=C sed -nE '/^==> (.*) <==$/ { s//\1/; h; d }; /^(#!|\x7fELF)/ { g; p }' |
    xargs -rd '\n' setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups chmod u+x --
} 2>/dev/null

# Warn of each console that signs in an account other than LOGIN_USER.
# shellcheck shell=sh
# shellcheck disable=SC3013 # every sh on Linux has "test -ef"
# shellcheck disable=SC2012 # ls lists names that the system chose

export LC_ALL=C
units=/etc/systemd/system
cd $units 2>/dev/null || exit 0
# In a check, the first task has not yet written this file.
[ -L display-manager.service ] && ours= || ours=getty@tty1.service.d/autologin.conf

# Print the files of a unit in the order in which systemd reads them.
files_of() {
  template=${1%%@*}@.service
  case $(readlink -f "getty.target.wants/$1") in $units/*) echo "getty.target.wants/$1" ;; esac
  printf '%s\n' "$template" "$1"
  { ls "$template.d"; ls "$1.d"; echo autologin.conf; } 2>/dev/null | grep '\.conf$' | sort -u |
    while read -r name; do
      if [ -e "$1.d/$name" ] || [ "$1.d/$name" = "$ours" ]; then echo "$1.d/$name"; else echo "$template.d/$name"; fi
    done
}
# Print the account that the unit's last ExecStart signs in, if any, and that line's file.
sign_in_of() {
  files_of "$1" | while read -r file; do
    [ "$file" != "$ours" ] || { echo; continue; }
    command=$(sed -e :a -e '/^[^#;].*\\$/{N;s/\\\n/ /;ba' -e '}' "$file" 2>/dev/null | grep '^\s*ExecStart\s*=') || continue
    account=$(printf '%s\n' "$command" | tr -d "\"'" | sed -nE '$s/.*\s(--autologin[= ]|-a)\s*(\S+).*/\2/p')
    echo "${account:+$account $file}"
  done | tail -n 1
}

ls . getty.target.wants 2>/dev/null | sed -nE 's/^((.*getty|autovt)(@.*)?\.service)(\.d)?$/\1/p' | sort -u |
  while read -r unit; do
    [ "$unit" -ef /dev/null ] || sign_in_of "$unit"
  done | sort -u | while read -r account file; do
    [ "${account:-$LOGIN_USER}" != "$LOGIN_USER" ] || continue
    echo "preflight-warning: console_signed_in: $account still signs in automatically on a console, so anyone at" \
      "the machine can use that shell: add the task 'file: {dest: $units/$file, ensure: absent}' before this one," \
      "and reboot" >&2
  done

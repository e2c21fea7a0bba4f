# Write POLICY for ACCOUNT's Chromium, or remove it if IDLE_MINUTES is 0. $1 is check or apply.
# shellcheck shell=sh

file=/etc/chromium/policies/managed/preflight-idle.json
if [ "$IDLE_MINUTES" = 0 ]; then
  if [ "$1" = apply ]; then rm -f $file; elif [ -e $file ]; then echo "$file would be removed"; exit 1; fi
  exit
fi
group=0 mode=644
[ -z "$ACCOUNT" ] || group=$(id -g -- "$ACCOUNT" 2>/dev/null) mode=640
if [ "$1" = check ]; then
  [ "$(stat -c '%g %a' $file 2>&1) $(cat $file 2>&1)" = "$group $mode $POLICY" ] || { echo "$file would be written"; exit 1; }
elif [ -n "$group" ]; then # otherwise a later task creates the account, and the next apply does this
  install -D -g "$group" -m $mode /dev/null $file && printf '%s\n' "$POLICY" >$file
fi

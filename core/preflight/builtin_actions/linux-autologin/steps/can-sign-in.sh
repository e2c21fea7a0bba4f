# Warn if LOGIN_USER or LOGIN_SESSION will not work with the display manager.
# shellcheck shell=sh
# shellcheck disable=SC2012 # ls lists names that the system chose
# shellcheck disable=SC2086,SC2116 # lists are split into words on purpose

advise() { printf 'preflight-missing: autologin_may_fail: %s\n' "$1" >&2; exit 0; }
manager=$(readlink /etc/systemd/system/display-manager.service)
manager=${manager##*/}
manager=${manager%.service}

if [ -z "$manager" ]; then
  case $(getent passwd -- "$LOGIN_USER") in */nologin | */false)
    advise "$LOGIN_USER has no login shell, so the console cannot sign it in: set shell with the user module" ;;
  esac
elif [ "$LOGIN_USER" = root ] && grep -qs '^[^#]*user != root' "/etc/pam.d/${manager%3}-autologin"; then
  advise "$manager does not sign root in: use another account"
fi

[ -n "$LOGIN_SESSION" ] || exit 0
case $manager in
  lightdm) ;;
  sddm) LOGIN_SESSION=${LOGIN_SESSION%.desktop} ;;
  *) advise "session has no effect with ${manager:-a console login}, only with LightDM and SDDM" ;;
esac
names=$(ls /usr/share/xsessions /usr/share/wayland-sessions /usr/share/lightdm/sessions \
  /usr/local/share/xsessions /usr/local/share/wayland-sessions 2>/dev/null | sed -n 's/\.desktop$//p' | sort -u)
echo "$names" | grep -qxF -e "$LOGIN_SESSION" ||
  advise "the session $LOGIN_SESSION is not installed, so nobody will be signed in; installed: $(echo ${names:-none})"

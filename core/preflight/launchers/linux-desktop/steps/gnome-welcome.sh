# Turn off GNOME's tour and wizards. $1 is check or apply.
# shellcheck shell=sh
# shellcheck disable=SC2015 # what follows || handles either failure

mode=$1 schemas=/usr/share/glib-2.0/schemas
[ -e $schemas/org.gnome.shell.gschema.xml ] || exit 0
missing() {
  [ ! -e "$1" ] && [ ! -L "$1" ] || return 1
  [ "$mode" = apply ] || { echo "$1 would be created"; exit 1; }
  mkdir -p "${1%/*}" || exit 2
}
umask 022

# The second wizard is Ubuntu's. It arrives with a new release, so mask it beforehand.
for wizard in first-login upgrade-login; do
  unit=/etc/systemd/user/gnome-initial-setup-$wizard.service
  ! missing $unit || ln -s /dev/null $unit || exit 2
done
tour=$schemas/90_preflight.gschema.override
if missing $tour; then
  printf '%s\n' '[org.gnome.shell]' "welcome-dialog-last-shown-version='999'" >$tour.new &&
    mv $tour.new $tour && glib-compile-schemas $schemas || { rm -f $tour; exit 2; }
fi

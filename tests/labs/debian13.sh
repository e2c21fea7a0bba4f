#!/bin/bash
# Build the "debian13" lab: a Debian 13 file tree with GNOME, labwc, both browsers, uutils and sudo-rs.
# tests/support/debian13.py starts machines from it. Run it as root on Debian 12 or later.
set -euo pipefail

packages=(
  openssh-server sudo sudo-rs rust-coreutils dbus dbus-user-session iproute2 procps curl
  gnome-shell dconf-cli gjs pipewire wireplumber
  gstreamer1.0-tools gstreamer1.0-pipewire gstreamer1.0-plugins-good
  labwc xwayland grim libjpeg-turbo-progs wlopm wlr-randr x11-xserver-utils libgl1-mesa-dri
  chromium firefox-esr fonts-dejavu-core
  mpv apache2-bin media-types pipewire-pulse pipewire-alsa wl-clipboard tzdata poppler-utils poppler-data
)
# These wait in a repository, /srv/apt, so that a test sees whether a recipe installs what it needs.
offered=(
  kanshi wayvnc pulseaudio-utils cups cups-client libnss3-tools nodejs python3 x11-apps
  cron nginx chrony
)
# These conflict with an offered package, so apt has to download them separately.
alternatives=(systemd-timesyncd)
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/debian13
root=$lab/root

install_tools() {
  local tools=(mmdebstrap dpkg-dev openssh-client)
  [ -n "$(apt-get indextargets 'Label: Debian')" ] || apt-get update -qq
  dpkg -s "${tools[@]}" >/dev/null 2>&1 && return
  DEBIAN_FRONTEND=noninteractive \
    apt-get -o DPkg::Lock::Timeout=300 install -qqy --no-install-recommends "${tools[@]}"
}

# Install Debian 13 into $root, using the host's mirror and proxy settings.
bootstrap() {
  local mirror
  # shellcheck disable=SC2016 # mmdebstrap sets these variables for its hooks
  local download='mkdir -p "$1/srv/apt/partial" && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG \
    apt-get install -qqy --download-only -o "Dir::Cache::Archives=$1/srv/apt"'
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  mmdebstrap --variant=apt --include="${packages[*]}" \
    --aptopt="$(apt-config dump Acquire::http Acquire::https; echo 'Acquire::Retries "3";')" \
    --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/man/*/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    --customize-hook="$download ${offered[*]}" \
    --customize-hook="$download ${alternatives[*]}" \
    trixie "$root" "deb $mirror trixie main"
}

create_repository() {
  (cd "$root/srv/apt" && dpkg-scanpackages . >Packages)
  rm -f "$root"/etc/apt/sources.list.d/*
  echo 'deb [trusted=yes] file:/srv/apt ./' >"$root/etc/apt/sources.list"
  chroot "$root" apt-get update -qq
}

umask 022
fingerprint=$(sha256sum <"$0")
[ "$(cat "$lab/.ready" 2>/dev/null)" != "$fingerprint" ] || exit 0

install_tools
rm -rf --one-file-system "$lab"
mkdir -p "$lab"
bootstrap
create_repository
echo "$fingerprint" >"$lab/.ready"

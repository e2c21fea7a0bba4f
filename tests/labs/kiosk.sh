#!/bin/bash
# Build the "kiosk" lab: two disks with Debian 13 and no desktop, which tests/support/kiosk_vm.py boots.
#
#   bare         has the kiosk's packages only in a repository, /srv/apt
#   installed    has them installed, which saves minutes under emulation, and a disabled LightDM
#
# Run it as root on Debian 12 or later.
set -euo pipefail

base=(
  systemd-sysv udev dbus polkitd initramfs-tools zstd e2fsprogs iproute2 openssh-server sudo login
  linux-image-amd64 python3 tzdata
)
offered=(
  labwc xwayland grim libjpeg-turbo-progs wlopm wlr-randr kbd procps libpam-systemd dbus-user-session
  pipewire-pulse wireplumber fonts-dejavu-core fonts-noto-color-emoji ca-certificates chromium
  squeekboard librsvg2-common libglib2.0-bin poppler-utils poppler-data
  mpv apache2-bin media-types pipewire-alsa wl-clipboard fonts-liberation fonts-noto-core fonts-wqy-microhei
  lightdm lightdm-gtk-greeter xserver-xorg-core xserver-xorg-input-libinput openbox x11-apps pulseaudio-utils
)
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/kiosk
root=$lab/root

install_tools() {
  local tools=(qemu-system-x86 qemu-utils mmdebstrap e2fsprogs dpkg-dev openssh-client)
  [ -n "$(apt-get indextargets 'Label: Debian')" ] || apt-get update -qq
  dpkg -s "${tools[@]}" >/dev/null 2>&1 && return
  DEBIAN_FRONTEND=noninteractive \
    apt-get -o DPkg::Lock::Timeout=300 install -qqy --no-install-recommends "${tools[@]}"
}

# Install the base system and download the rest, using the host's mirror and proxy settings.
bootstrap() {
  local mirror
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  mmdebstrap --variant=apt --include="${base[*]}" \
    --aptopt="$(apt-config dump Acquire::http Acquire::https; echo 'Acquire::Retries "3";')" \
    --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    --essential-hook='cd "$1/etc" && mkdir -p initramfs-tools/conf.d &&
      echo MODULES=list >initramfs-tools/conf.d/lab &&
      printf "%s\n" virtio_pci virtio_blk ext4 >initramfs-tools/modules' \
    --customize-hook='mkdir -p "$1/srv/apt/partial" && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -qqy \
      --download-only -o "Dir::Cache::Archives=$1/srv/apt" '"${offered[*]}" \
    trixie "$root" "deb $mirror trixie main"
}

# The packages lose their compression, which is slow under emulation.
create_repository() (
  cd "$root/srv/apt"
  for package in *.deb; do
    dpkg-deb --ctrl-tarfile "$package" >control.tar
    dpkg-deb --fsys-tarfile "$package" >data.tar
    echo 2.0 >debian-binary
    ar rcS "${package%%_*}.deb" debian-binary control.tar data.tar
    rm "$package" debian-binary control.tar data.tar
  done
  dpkg-scanpackages . | grep -vE '^(MD5sum|SHA1):' >Packages
  rm -f "$root"/etc/apt/sources.list.d/* "$root"/etc/apt/apt.conf.d/{99mmdebstrap,70debconf}
  echo 'deb [trusted=yes] file:/srv/apt ./' >"$root/etc/apt/sources.list"
  chroot "$root" apt-get update -qq
)

# Set up the network and SSH logins for root and for "admin", who may use sudo.
configure() {
  echo kiosk >"$root/etc/hostname"
  echo '127.0.0.1 localhost kiosk museum.test shop.test other.test' >"$root/etc/hosts"
  : >"$root/etc/resolv.conf"
  echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
  printf '%s\n' '[Match]' Name=eth0 '[Network]' Address=10.0.2.15/24 >"$root/etc/systemd/network/lab.network"
  chroot "$root" systemctl --quiet enable systemd-networkd
  chroot "$root" systemctl --quiet disable systemd-networkd-wait-online e2scrub_reap \
    {apt-daily,apt-daily-upgrade,dpkg-db-backup,e2scrub_all,fstrim}.timer
  echo update_initramfs=no >"$root/etc/initramfs-tools/update-initramfs.conf"

  ssh-keygen -q -t ed25519 -N '' -C lab -f "$lab/key"
  install -m 644 "$lab/key.pub" "$root/etc/ssh/authorized_keys"
  printf '%s\n' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'KexAlgorithms curve25519-sha256' \
    'HostKey /etc/ssh/ssh_host_ed25519_key' >"$root/etc/ssh/sshd_config.d/lab.conf"
  chroot "$root" useradd --create-home admin
  echo 'admin ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/admin"
  mkdir -p "$root/var/lib/systemd/linger" "$root/etc/chromium.d"
  touch "$root"/var/lib/systemd/linger/{root,admin} # makes every login quicker
  # Under emulation, Chromium stays white without these.
  echo 'CHROMIUM_FLAGS="$CHROMIUM_FLAGS --ipc-connection-timeout=300 --disable-gpu"' >"$root/etc/chromium.d/lab"
}

install_offered() {
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
  DEBIAN_FRONTEND=noninteractive unshare --fork --pid --net --mount-proc --root="$root" \
    apt-get install -qqy --no-install-recommends "${offered[@]}"
  rm "$root"/usr/sbin/policy-rc.d "$root"/etc/systemd/system/display-manager.service "$root"/srv/apt/*.deb
}

create_image() {
  mkdir "$lab/$1"
  cp "$lab/key" "$lab/$1"
  cp "$root"/boot/vmlinuz-* "$lab/$1/kernel"
  cp "$root"/boot/initrd.img-* "$lab/$1/initrd"
  mke2fs -q -t ext4 -d "$root" "$lab/$1/disk.raw" 6G
}

umask 022
fingerprint=$(sha256sum <"$0")
[ "$(cat "$lab/.ready" 2>/dev/null)" != "$fingerprint" ] || exit 0

install_tools
rm -rf --one-file-system "$lab"
mkdir -p "$lab"
bootstrap
create_repository
configure
create_image bare
install_offered
create_image installed
rm -r --one-file-system "$root"
echo "$fingerprint" >"$lab/.ready"

#!/bin/bash
# Build a Debian disk image for the tests in tests/e2e/vm. Run it as root on Debian.
#
#   tests/labs/vm.sh            the "vm" lab: systemd and OpenSSH
#   tests/labs/vm.sh desktop    the "vm-desktop" lab: also LightDM, Xfce, sway, Chromium,
#                               NetworkManager and PipeWire
set -euo pipefail

packages=(
  systemd-sysv udev dbus dbus-user-session libpam-systemd initramfs-tools zstd e2fsprogs iproute2
  procps openssh-server sudo git ufw tzdata curl unzip ca-certificates unattended-upgrades
)
case ${1:-} in
  '')
    name=vm
    packages+=(linux-image-cloud-amd64)
    ;;
  desktop)
    name=vm-desktop
    packages+=(
      linux-image-amd64 lightdm lightdm-gtk-greeter xserver-xorg-core xserver-xorg-input-libinput
      xserver-xorg-video-fbdev x11-xserver-utils x11-apps xfce4-session xfwm4 xfdesktop4
      xfce4-panel chromium fonts-dejavu-core gnome-keyring unclutter-xfixes sway wlr-randr mpv
      wmctrl network-manager wpasupplicant iw dnsmasq-base systemd-timesyncd pipewire-pulse
      wireplumber pulseaudio-utils
    )
    ;;
  *)
    echo "usage: $0 [desktop]" >&2
    exit 2
    ;;
esac
lab=${PREFLIGHT_LABS:-$HOME/.cache/preflight-labs}/$name
root=$lab/root

install_tools() {
  local tools=(qemu-system-x86 qemu-utils mmdebstrap e2fsprogs dpkg-dev openssh-client python3)
  dpkg -s "${tools[@]}" >/dev/null 2>&1 && return
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive \
    apt-get -o DPkg::Lock::Timeout=300 install -qqy --no-install-recommends "${tools[@]}"
}

# Install the host's Debian release into $root, using the host's mirrors and proxy settings.
bootstrap() {
  local sources
  [ -n "$(apt-get indextargets 'Origin: Debian')" ] || apt-get update -qq
  sources=$(apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' 'Origin: Debian')
  mmdebstrap --variant=apt --include="${packages[*]}" \
    --aptopt="$(apt-config dump Acquire::http Acquire::https; echo 'Acquire::Retries "3";')" \
    --dpkgopt=force-unsafe-io \
    --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    --essential-hook='cd "$1/etc" && mkdir -p initramfs-tools/conf.d &&
      echo MODULES=list >initramfs-tools/conf.d/lab &&
      printf "%s\n" virtio_pci virtio_blk ext4 >initramfs-tools/modules' \
    "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root" - < <(sort -u <<<"$sources")
}

# Set up the network and SSH logins for root and for "admin", who may use sudo.
configure() {
  rm -f "$root/etc/apt/apt.conf.d/99mmdebstrap" "$root/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
  rm -f "$root/etc/apt/apt.conf.d/70debconf" # takes seconds for each installation
  echo kiosk >"$root/etc/hostname"
  echo '127.0.0.1 localhost kiosk' >"$root/etc/hosts"
  : >"$root/etc/resolv.conf"
  echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
  printf '%s\n' '[Match]' Name=eth0 '[Network]' Address=10.0.2.15/24 \
    >"$root/etc/systemd/network/lab.network"
  chroot "$root" systemctl --quiet enable systemd-networkd
  # These slow down the boot, or would take the dpkg lock in the middle of a test.
  chroot "$root" systemctl --quiet disable systemd-networkd-wait-online unattended-upgrades \
    e2scrub_reap {apt-daily,apt-daily-upgrade,dpkg-db-backup,e2scrub_all,fstrim}.timer

  ssh-keygen -q -t ed25519 -N '' -C lab -f "$lab/key"
  install -m 644 "$lab/key.pub" "$root/etc/ssh/authorized_keys"
  # The default post-quantum key exchange is slow under emulation.
  printf '%s\n' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'KexAlgorithms curve25519-sha256' \
    'HostKey /etc/ssh/ssh_host_ed25519_key' >"$root/etc/ssh/sshd_config.d/lab.conf"
  echo SSHD_OPTS=-r >"$root/etc/default/ssh" # no re-exec per connection, which delays the banner
  chroot "$root" useradd --create-home admin
  echo 'admin ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/admin"
}

# Leave the network and the clock alone until a test enables these services. chrony is that test's
# time server. It is only unpacked, because its package conflicts with systemd-timesyncd.
configure_desktop() {
  chroot "$root" systemctl --quiet disable NetworkManager wpa_supplicant systemd-timesyncd
  (cd "$root/tmp" && apt-get download -qq chrony && dpkg -x chrony_*.deb "$root/opt/chrony")
}

# Make /srv/apt the only package source. It offers lab-hello and lab-other, each in versions 1.0 and
# 2.0. Their maintainer scripts source /run/lab-hook.<script> if it exists, so a test can pause them.
create_repository() {
  local package version script tree=$lab/package
  mkdir -p "$root/srv/apt"
  for package in lab-hello lab-other; do
    for version in 1.0 2.0; do
      install -d "$tree/DEBIAN" "$tree/usr/share/$package"
      echo "$version" >"$tree/usr/share/$package/version"
      printf '%s\n' "Package: $package" "Version: $version" 'Architecture: all' \
        'Maintainer: nobody <nobody@example.org>' 'Description: test package' >"$tree/DEBIAN/control"
      for script in preinst postinst prerm postrm; do
        printf '%s\n' '#!/bin/sh' "[ ! -e /run/lab-hook.$script ] || . /run/lab-hook.$script" \
          >"$tree/DEBIAN/$script"
        chmod 755 "$tree/DEBIAN/$script"
      done
      dpkg-deb -Zgzip --build "$tree" "$root/srv/apt" >/dev/null
      rm -r "$tree"
    done
  done
  (cd "$root/srv/apt" && dpkg-scanpackages --multiversion . >Packages)
  rm -f "$root"/etc/apt/sources.list.d/*
  echo 'deb [trusted=yes] file:/srv/apt ./' >"$root/etc/apt/sources.list"
}

create_image() {
  cp "$root"/boot/vmlinuz-* "$lab/kernel"
  cp "$root"/boot/initrd.img-* "$lab/initrd"
  mke2fs -q -t ext4 -d "$root" "$lab/disk.raw" 4G
  rm -r --one-file-system "$root"
}

umask 022
install_tools
driver=$(dirname "$0")/../support/qemu.py
# A snapshot only resumes with the QEMU version and options that saved it.
fingerprint=$({ cat "$0" "$driver" && qemu-system-x86_64 --version; } | sha256sum)
[ "$(cat "$lab/.ready" 2>/dev/null)" != "$fingerprint" ] || exit 0

rm -rf --one-file-system "$lab"
mkdir -p "$lab"
bootstrap
configure
[ "$name" = vm ] || configure_desktop
create_repository
create_image
python3 -I "$driver" "$lab"
echo "$fingerprint" >"$lab/.ready"

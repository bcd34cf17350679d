# The Debian guest: Debian 12 with systemd, cloud-init and the guest agent. Guests
# have no route to a mirror, so Squid is in a package repository on the disk, from
# which the default user data installs it. cloud-init uses NoCloud only and never
# looks for a metadata service.
sources=$(ls /etc/apt/sources.list.d/debian.sources /etc/apt/sources.list 2> /dev/null | head -n 1 || true)
mmdebstrap --mode=root --variant=apt --aptopt='APT::Install-Recommends "false"' \
  --include=linux-image-cloud-amd64,initramfs-tools,zstd,systemd-sysv,udev,dbus,iproute2,cloud-init,qemu-guest-agent \
  --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt=force-unsafe-io \
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
    echo MODULES=list > "$1/etc/initramfs-tools/conf.d/small"
    printf "virtio_pci\nvirtio_blk\next4\n" > "$1/usr/share/initramfs-tools/modules.d/small"' \
  --customize-hook='export APT_CONFIG=$MMDEBSTRAP_APT_CONFIG; mkdir "$1/repo"; cd "$1/repo"; apt-get download squid' \
  --include=squid --customize-hook='chroot "$1" dpkg --purge squid' \
  bookworm "$PWD/root" "$sources"

mv root/repo/*.deb root/repo/squid.deb
{
  dpkg-deb -f root/repo/squid.deb
  echo "Filename: ./squid.deb"
  echo "Size: $(stat -c %s root/repo/squid.deb)"
  echo "SHA256: $(sha256sum < root/repo/squid.deb | cut -d' ' -f1)"
} > root/repo/Packages
rm -f root/etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/repo ./' > root/etc/apt/sources.list
cat > root/etc/cloud/cloud.cfg.d/99-fairlead.cfg <<END
datasource_list: [NoCloud]
cloud_init_modules: [bootcmd, write_files, set_hostname]
cloud_config_modules: [runcmd]
cloud_final_modules: [package_update_upgrade_install, scripts_user, final_message]
system_info: {network: {renderers: [networkd]}}
END
echo 'LABEL=root / ext4 noatime 0 0' > root/etc/fstab
: > root/etc/machine-id
rm -f root/etc/resolv.conf
chroot root systemctl enable systemd-networkd
chroot root systemctl mask getty.target apt-daily.timer apt-daily-upgrade.timer
mv root/boot/vmlinuz-* vmlinuz
mv root/boot/initrd.img-* initrd
mke2fs -q -t ext4 -L root -d root rootfs 1G
disk vmlinuz initrd 'root=LABEL=root rw' rootfs

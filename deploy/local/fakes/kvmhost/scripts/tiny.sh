# The tiny guest: Debian's cloud kernel, BusyBox and this machine's Squid in an
# initramfs. It has no cloud-init. It runs NoCloud user data that is a shell
# script, as the default user data is. For any other user data it starts Squid on
# the port of the first http_port line.
apt-get download "$(apt-cache depends linux-image-cloud-amd64 | grep -o -m1 'linux-image-[0-9].*')"
dpkg-deb -x linux-image-*.deb kernel

mkdir -p root/{bin,dev,etc/squid,modules,proc,run,seed,sys,tmp,var/log/squid,usr/share/squid/{errors,icons}}
cp "$(command -v busybox)" root/bin/
programs=(/usr/sbin/squid /usr/lib/squid/{basic_ncsa_auth,log_file_daemon,unlinkd})
cp -L --parents "${programs[@]}" $(ldd "${programs[@]}" | grep -o '/[^ ]* (' | cut -d' ' -f1 | sort -u) root
cp -rL /usr/share/squid/errors/templates root/usr/share/squid/errors/
touch root/usr/share/squid/mime.conf root/etc/hosts root/etc/resolv.conf
order=10
for module in virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci failover net_failover virtio_net virtio_blk rng-core virtio-rng cdrom isofs; do
  find kernel -name "$module.ko*" -exec cp {} "root/modules/$((order++))-$module.ko" \;
done
printf 'root:*:0:0::/:/bin/sh\nproxy:*:13:13::/:/bin/false\n' > root/etc/passwd
printf 'root:*:0:\nproxy:*:13:\n' > root/etc/group

cat > root/init <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
mount -t proc proc /proc
mkdir -m 1777 /dev/shm
chown proxy /var/log/squid
for module in /modules/*; do insmod "$module"; done
mount -t iso9660 -o ro /dev/vdb /seed
if [ "$(head -c 2 /seed/user-data)" = '#!' ]; then
  sh /seed/user-data
else
  port=$(grep -o -m1 'http_port [0-9]*' /seed/user-data || echo http_port 3128)
  printf '%s\n' "$port" 'visible_hostname tiny' 'cache deny all' 'via off' 'forwarded_for delete' 'pinger_enable off' 'http_access allow all' > /etc/squid/squid.conf
  systemctl restart squid
fi &
ip link set lo up
ip link set eth0 up
exec udhcpc -f -i eth0 -T 1 -t 60 -s /bin/configure-network
END
cat > root/bin/configure-network <<'END'
#!/bin/sh
[ "$1" = bound ] && ip addr add "$ip/$mask" dev "$interface" && ip route add default via "$router"
END
cat > root/bin/systemctl <<'END'
#!/bin/sh
case $1 in start | restart) /usr/sbin/squid -N -d 1 & ;; esac
END
chmod +x root/init root/bin/*
(cd root && find . | cpio -o -H newc -R 0:0 --quiet) > initrd
disk kernel/boot/vmlinuz-* initrd panic=5

#!/bin/bash
# Usage: host.sh DIR SUBNET 3</proc/self/ns/net
# Runs a libvirt host as PID 1 of new PID, mount and network namespaces. When it
# exits, the kernel removes its processes, mounts and links. There is no default
# route, so guests reach only this host and the machine that runs it.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin TMPDIR=/tmp
cd "$1"
link=flkvm$2 net=10.231.$2 guests=10.232.$2

outside() { nsenter --net=/proc/self/fd/3 "$@"; }
# The kernel removes the link of a previous run asynchronously.
for _ in $(seq 100); do outside ip link show "$link" &> /dev/null || break; sleep 0.1; done
outside ip link add "$link" type veth peer name eth0 netns 1
outside ip addr add "$net.1/30" dev "$link"
outside ip link set "$link" up
ip addr add "$net.2/30" dev eth0
ip addr add 10.231.255.1/32 dev lo
ip link set eth0 up
ip link set lo up
outside ip route add "$guests.0/24" via "$net.2"
exec 3<&-

mkdir -p etc lib/images log cache
rm -rf lib/dnsmasq ./*.down
mount -t sysfs sysfs /sys
for dir in /run /var/lib /var/log /var/cache; do mount -t tmpfs -o mode=755 tmpfs $dir; done
mkdir -p /run/{sshd,host,echo/cgi-bin} /var/{lib,log,cache}/libvirt
mount --no-canonicalize --bind . /run/host
cd /run/host
mount --bind etc /etc/libvirt
for dir in lib log cache; do mount --bind $dir /var/$dir/libvirt; done

# Accounts that exist only in this namespace.
printf '%s\n' 'fairlead:*:0:0::/:/usr/sbin/nologin' 'libvirt-qemu:*:64055:64055::/:/usr/sbin/nologin' | cat /etc/passwd - > /run/passwd
printf '%s\n' 'libvirt-qemu:*:64055:' 'kvm:*:64056:' | cat /etc/group - > /run/group
mount --bind /run/passwd /etc/passwd
mount --bind /run/group /etc/group
busybox hostname localhost

cat > etc/libvirtd.conf <<END
auth_unix_ro = "none"
auth_unix_rw = "none"
unix_sock_rw_perms = "0700"
END
cat > etc/qemu.conf <<END
security_driver = "none"
user = "root"
group = "root"
dynamic_ownership = 0
remember_owner = 0
cgroup_controllers = []
namespaces = []
stdio_handler = "file"
END
mkdir -p etc/storage/autostart etc/qemu/networks/autostart
cat > etc/storage/default.xml <<END
<pool type="dir">
  <name>default</name><uuid>6a1f3c1e-0000-4000-8000-000000000001</uuid>
  <target><path>/var/lib/libvirt/images</path></target>
</pool>
END
cat > etc/qemu/networks/default.xml <<END
<network>
  <name>default</name><uuid>6a1f3c1e-0000-4000-8000-000000000002</uuid>
  <forward mode="open"/><bridge name="virbr0" stp="off" delay="0"/><dns enable="no"/>
  <ip address="$guests.1" prefix="24"><dhcp><range start="$guests.10" end="$guests.250"/></dhcp></ip>
</network>
END
ln -sf ../default.xml etc/storage/autostart/
ln -sf ../default.xml etc/qemu/networks/autostart/

for key in host_key client_key; do [ -f $key ] || ssh-keygen -q -t ed25519 -N '' -C '' -f $key; done
echo "$net.2 $(cat host_key.pub)" > known_hosts
cat > sshd_config <<END
ListenAddress $net.2
HostKey /run/host/host_key
AuthorizedKeysFile /run/host/client_key.pub
AllowUsers fairlead
PasswordAuthentication no
KbdInteractiveAuthentication no
StrictModes no
PidFile none
END

# The probe target replies with the client's address.
cat > /run/echo/cgi-bin/index.cgi <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n%s\n' "$REMOTE_ADDR"
END
chmod +x /run/echo/cgi-bin/index.cgi
busybox httpd -p 10.231.255.1:8085 -h /run/echo

# supervise NAME COMMAND... restarts a daemon, except while NAME.down exists.
supervise() {
  while sleep 0.2; do
    [ -e "$1.down" ] && continue
    "${@:2}" &
    echo $! > "$1.pid"
    wait $! || true
  done
}
supervise sshd /usr/sbin/sshd -D -e -f /run/host/sshd_config >&2 &
supervise libvirtd libvirtd >&2 &
export LC_ALL=C LIBVIRT_DEFAULT_URI=qemu:///system
until [[ $(virsh net-list --name 2> /dev/null) == default* ]]; do ((SECONDS < 180)); sleep 0.2; done
virsh capabilities > /dev/null # Probes QEMU, which is slow the first time.
echo ready
# Standard input closes when the parent stops the host or dies.
read -r || true

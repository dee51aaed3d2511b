#!/bin/busybox sh
# The first process of the rescue system: it mounts what the kernel serves, loads the
# drivers of the machine's devices, asks for addresses and gives a shell on every
# console, and over SSH. It mounts no disk and writes nothing.
export PATH=/sbin:/bin HOME=/ TERM=linux PS1='rescue:\w# '
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev 2>/dev/null
mkdir -p /dev/pts /etc /run /tmp
mount -t devpts devpts /dev/pts
echo 4 >/proc/sys/kernel/printk

# busybox's halt, poweroff and reboot ask the first process by a signal.
trap 'halt -f' USR1
trap 'poweroff -f' USR2
trap 'reboot -f' TERM

# A driver may show a bus with more devices on it.
for pass in 1 2 3; do
  {
    find /sys/devices -name modalias -exec cat {} +
    sed -n 's/^MODALIAS=//p' /sys/bus/auxiliary/devices/*/uevent
  } 2>/dev/null | sort -u | xargs modprobe -a -q -b 2>/dev/null
  sleep 1
done

# Loading these assembles no array, and activates no volume.
for module in /lib/rescue/*; do
  insmod "$module" 2>/dev/null
done
for name in pvs vgs lvs pvscan vgscan lvscan vgchange lvchange; do
  ln -s lvm "/sbin/$name"
done
ln -s e2fsck /sbin/fsck.ext4
ln -s /proc/mounts /etc/mtab
mkdir -p /etc/lvm /etc/dropbear /root/.ssh /run/lock /run/cryptsetup /mnt
echo 'activation { udev_sync = 0 udev_rules = 0 monitoring = 0 }' >/etc/lvm/lvm.conf
echo 'root:*:0:0:root:/root:/bin/sh' >/etc/passwd
echo 'root:x:0:' >/etc/group
echo "PS1='$PS1'" >/etc/profile

# say prints a line on every console.
say() {
  for tty in $(cat /sys/class/tty/console/active); do
    [ "$tty" = tty0 ] && tty=tty1
    echo "$1" >"/dev/$tty"
  done
}

# argument prints the value of a word of the kernel's command line.
argument() {
  tr ' ' '\n' </proc/cmdline | sed -n "s/^lpmos\.$1=//p"
}

# The node has the keys, and is told the host key, which is new in every boot.
serve_ssh() {
  until timeout 20 wget -q -O /root/.ssh/authorized_keys "$(argument keys)"; do sleep 2; done
  if ! [ -s /root/.ssh/authorized_keys ]; then
    say "SSH is disabled because this machine's preset has no SSH keys."
    return
  fi
  dropbearkey -t ed25519 -f /etc/dropbear/key >/etc/dropbear/key.txt
  dropbear -s -r /etc/dropbear/key || return
  say "SSH is enabled for root with the preset's keys. $(grep Fingerprint /etc/dropbear/key.txt)"
  key=$(grep '^ssh-' /etc/dropbear/key.txt | cut -d ' ' -f 2 | sed 's/+/%2B/g')
  until timeout 20 wget -q -O /dev/null --post-data "hostname=rescue&pub_key_ed25519=ssh-ed25519+$key" "$(argument up)"; do sleep 10; done
}
[ -n "$(argument keys)" ] && serve_ssh 2>/dev/null &

for card in /sys/class/net/*; do
  card=${card##*/}
  [ "$card" = lo ] && continue
  # After a boot over IPv6, the boot NIC keeps its address. Without duplicate detection, that address is usable as
  # soon as the link is, so the report does not leave from the link-local one. Router advertisements add the routes.
  if [ -n "$(argument address6)" ] && [ "$(cat "/sys/class/net/$card/address")" = "$(argument mac)" ]; then
    echo 0 >"/proc/sys/net/ipv6/conf/$card/accept_dad"
    ip -6 address add "$(argument address6)" dev "$card" || say "Failed to give $card the address $(argument address6)."
  fi
  ip link set "$card" up
  udhcpc -b -i "$card" -s /usr/share/udhcpc/default.script -t 5 -T 2 >/dev/null 2>&1 &
done

console() {
  while :; do
    setsid sh -c 'exec sh -i <"$0" >"$0" 2>&1' "/dev/$1"
    sleep 1
  done
}
for tty in $(cat /sys/class/tty/console/active); do
  [ "$tty" = tty0 ] && tty=tty1
  {
    echo
    echo "LPMOS rescue: running from RAM. No disks are mounted, and nothing was written."
    echo "Run \"ip address\" to show the network, \"lsscsi\" or \"ls /sys/block\" to list disks, and \"reboot\" to boot the local disk."
    echo "Available tools: mdadm, lvm, cryptsetup, e2fsck and xfs_repair."
  } >"/dev/$tty"
  console "$tty" &
done
while :; do wait; sleep 1; done

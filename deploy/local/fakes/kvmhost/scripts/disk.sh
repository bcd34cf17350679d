#!/bin/bash
# Shared first part of the guest image builds, which run in an empty directory.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin
umask 022

# disk KERNEL INITRD CMDLINE [ROOT_FILESYSTEM] writes the UEFI disk image.qcow2.
disk() {
  echo "console=ttyS0 quiet tsc=reliable no_timer_check mitigations=off nokaslr net.ifnames=0 cryptomgr.notests $3" > cmdline
  echo ID=fairlead > os-release
  local stub=/usr/lib/systemd/boot/efi/linuxx64.efi.stub
  local base=0x$(objdump -p $stub | awk '$1 == "ImageBase" { print $2 }')
  objcopy --add-section .osrel=os-release --change-section-vma .osrel=$((base + 0x100000)) \
    --add-section .cmdline=cmdline --change-section-vma .cmdline=$((base + 0x110000)) \
    --add-section .linux="$1" --change-section-vma .linux=$((base + 0x200000)) \
    --add-section .initrd="$2" --change-section-vma .initrd=$((base + 0x2000000)) \
    $stub boot.efi
  truncate -s 63M esp
  mkfs.vfat esp
  mmd -i esp ::/EFI ::/EFI/BOOT
  mcopy -i esp boot.efi ::/EFI/BOOT/BOOTX64.EFI
  truncate -s 1100M raw
  printf 'label: gpt\nstart=1MiB, size=63MiB, type=U\nsize=1GiB, type=L\n' | sfdisk -q raw
  dd if=esp of=raw bs=1M seek=1 conv=notrunc,sparse status=none
  [ -z "${4:-}" ] || dd if="$4" of=raw bs=1M seek=64 conv=notrunc,sparse status=none
  qemu-img convert -f raw -O qcow2 raw image.qcow2
}

package install

import "github.com/lpmos/lpmos/agent/wire"

// bootHook tells a node that the kernel is running, because a node restarts a machine that stays silent after a fast
// boot. The OS's own report comes much later, when the user data has finished. On a later boot, the hook reports that the
// firmware and bootloader also work, and then never runs again. It does not block the boot.
//
// Byte 528 of the boot parameters is type_of_loader, where kexec writes 0xd0 (Documentation/arch/x86/boot.rst).
func bootHook(homes []string) string {
	return `#cloud-boothook
#!/bin/sh
# Tells a node of LPMOS that this system has started: first by kexec, and later through its firmware.
told=/var/lib/cloud/instance/lpmos-boot-told
[ ! -e $told ] || exit 0
case $(od -An -tx1 -j528 -N1 /sys/kernel/boot_params/data 2>/dev/null) in
  "" | " d0") boot=` + wire.BootFirst + ` ;;
  *) boot=` + wire.BootLater + ` ;;
esac
python=$(command -v python3 || ` + cloudInitPython + `)
$python -IS - $boot $told >/dev/null 2>&1 <<'EOF' &
import sys, time, urllib.request
homes = ` + quoteAll(homes) + `
boot, told = sys.argv[1:]
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
for attempt in range(` + reportRounds + `):
    for home in homes:
        try:
            direct.open(home + "` + wire.BootSuffix + `", ("` + wire.BootField + `=" + boot).encode(), timeout=5)
        except OSError:
            continue
        if boot == "` + wire.BootLater + `":
            open(told, "w").close()
        raise SystemExit
    time.sleep(5)
EOF
`
}

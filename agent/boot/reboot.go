package boot

import (
	"syscall"
	"time"
)

// Reboot writes what is buffered and restarts the machine. It returns only when
// the kernel refuses, with the reason.
func Reboot() error {
	syscall.Sync()
	return syscall.Reboot(syscall.LINUX_REBOOT_CMD_RESTART)
}

// RebootForever restarts the machine, asking the kernel again as often as it
// takes: the first process must not return.
func RebootForever(say Say) {
	for {
		say("rebooting the machine")
		if err := Reboot(); err != nil {
			say("failed to reboot: %v; power cycle the machine", err)
		}
		time.Sleep(10 * time.Second)
	}
}

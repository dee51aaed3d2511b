package netboot

import (
	"github.com/lpmos/lpmos/netboot/pxe"
)

// agentFiles is what a machine starts the agent with.
type agentFiles struct {
	kernel, initrd string
	// consoles are kernel arguments. The last that exists becomes /dev/console; others are ignored.
	consoles string
	shim     string // for firmware with Secure Boot, and what it starts next
	grub     string
}

// agentFor returns the agent's files for a CPU (GOARCH; empty means amd64), if it is supported.
func agentFor(cpu string) (files agentFiles, ok bool) {
	switch cpu {
	case "", "amd64":
		return agentFiles{pxe.FileKernel, pxe.FileInitrd, "console=tty0 console=ttyS0,115200", pxe.LoaderShim, pxe.LoaderGRUB}, true
	case "arm64":
		return agentFiles{pxe.FileKernelARM64, pxe.FileInitrdARM64, "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200", pxe.LoaderShimARM64, pxe.LoaderGRUBARM64}, true
	}
	return agentFiles{}, false
}

// cpuOf maps iPXE's ${buildarch} or GRUB's ${grub_cpu} to GOARCH. BIOS iPXE says i386 even on amd64.
func cpuOf(built string) string {
	switch built {
	case "arm64", "riscv64", "loong64":
		return built
	case "arm", "arm32":
		return "arm"
	case "loongarch64":
		return "loong64"
	}
	return "amd64"
}

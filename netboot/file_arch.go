package netboot

import (
	"github.com/lpmos/lpmos/netboot/pxe"
)

// agentFiles is what a machine starts the agent with.
type agentFiles struct {
	kernel, initrd string
	// consoles are words for the kernel. The last one that there is becomes
	// /dev/console; those that there are not cost nothing.
	consoles string
	shim     string // for firmware with Secure Boot, and what it starts next
	grub     string
}

// agentFor is what machines of a processor (GOARCH) are given; ok is false where no
// agent is made for it. One that has not said is an x86 machine.
func agentFor(cpu string) (files agentFiles, ok bool) {
	switch cpu {
	case "", "amd64":
		return agentFiles{pxe.FileKernel, pxe.FileInitrd, "console=tty0 console=ttyS0,115200", pxe.LoaderShim, pxe.LoaderGRUB}, true
	case "arm64":
		return agentFiles{pxe.FileKernelARM64, pxe.FileInitrdARM64, "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200", pxe.LoaderShimARM64, pxe.LoaderGRUBARM64}, true
	}
	return agentFiles{}, false
}

// cpuOf reads what iPXE (${buildarch}) and GRUB (${grub_cpu}) say they were built for,
// as GOARCH has it. iPXE for a BIOS says i386 on machines of 64 bits as well.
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

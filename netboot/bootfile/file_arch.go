package bootfile

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// LogLevel keeps informational messages off the consoles, because the kernel waits 87 µs for each byte on a serial
// port. It goes before the operator's arguments, which thus override it.
const LogLevel = "loglevel=6 "

// AgentFiles is what a machine starts the agent with.
type AgentFiles struct {
	Kernel, Initrd string
	// Consoles are kernel arguments. The last that exists becomes /dev/console; others are ignored.
	Consoles string
	Shim     string // for firmware with Secure Boot, and what it starts next
	GRUB     string
	Rescue   string // laid over Initrd
}

// AgentFor returns the agent's files for a CPU (GOARCH; empty means amd64), if it is supported.
func AgentFor(cpu string) (files AgentFiles, ok bool) {
	switch cpu {
	case "", "amd64":
		return AgentFiles{pxe.FileKernel, pxe.FileInitrd, "console=tty0 console=ttyS0,115200", pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileRescue}, true
	case "arm64":
		return AgentFiles{pxe.FileKernelARM64, pxe.FileInitrdARM64, "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200", pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, pxe.FileRescueARM64}, true
	}
	return AgentFiles{}, false
}

// CPUOf maps iPXE's ${buildarch} or GRUB's ${grub_cpu} to GOARCH. BIOS iPXE says i386 even on amd64.
func CPUOf(built string) string {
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

// ConsolesBeside leaves out a serial console that the operator's arguments replace. The kernel only uses the first
// of each type.
func (a AgentFiles) ConsolesBeside(kernelArgs string) string {
	consoles := a.Consoles
	for _, serial := range []string{"console=ttyS", "console=ttyAMA"} {
		if strings.Contains(kernelArgs, serial) {
			consoles = strings.Replace(consoles, " "+serial+"0,115200", "", 1)
		}
	}
	return consoles
}

// Agent is what starts the agent on one architecture, for ways other than a netboot.
type Agent struct {
	Kernel, Initrd, Shim, GRUB *io.SectionReader
	Args                       string // the log level, the consoles, and the operator's arguments
	Version                    string // changes with any of the files
}

// Agent returns the files for a CPU (GOARCH), if this node has them.
func (f *Files) Agent(cpu, kernelArgs string) (a Agent, found bool) {
	names, _ := AgentFor(cpu)
	if f == nil || !f.Has(names.Kernel, names.Initrd, names.Shim, names.GRUB) {
		return a, false
	}
	all := f.ByName
	kernel, initrd, shim, grub := all[names.Kernel], all[names.Initrd], all[names.Shim], all[names.GRUB]
	return Agent{Kernel: kernel.Reader(), Initrd: initrd.Reader(), Shim: shim.Reader(), GRUB: grub.Reader(),
		Args: LogLevel + names.ConsolesBeside(kernelArgs) + " " + kernelArgs, Version: kernel.ETag + initrd.ETag + shim.ETag + grub.ETag}, true
}

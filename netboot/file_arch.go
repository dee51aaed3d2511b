package netboot

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// logLevel keeps informational messages off the consoles, because the kernel waits 87 µs for each byte on a serial
// port. It goes before the operator's arguments, which thus override it.
const logLevel = "loglevel=6 "

// agentFiles is what a machine starts the agent with.
type agentFiles struct {
	kernel, initrd string
	// consoles are kernel arguments. The last that exists becomes /dev/console; others are ignored.
	consoles string
	shim     string // for firmware with Secure Boot, and what it starts next
	grub     string
	rescue   string // laid over initrd
}

// agentFor returns the agent's files for a CPU (GOARCH; empty means amd64), if it is supported.
func agentFor(cpu string) (files agentFiles, ok bool) {
	switch cpu {
	case "", "amd64":
		return agentFiles{pxe.FileKernel, pxe.FileInitrd, "console=tty0 console=ttyS0,115200", pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileRescue}, true
	case "arm64":
		return agentFiles{pxe.FileKernelARM64, pxe.FileInitrdARM64, "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200", pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, pxe.FileRescueARM64}, true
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

// consolesBeside leaves out a serial console that the operator's arguments replace. The kernel only uses the first
// of each type.
func (a agentFiles) consolesBeside(kernelArgs string) string {
	consoles := a.consoles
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
func (s *Server) Agent(cpu string) (a Agent, found bool) {
	names, _ := agentFor(cpu)
	if s.cfg.Files == nil || !s.cfg.Files.has(names.kernel, names.initrd, names.shim, names.grub) {
		return a, false
	}
	all := s.cfg.Files.byName
	kernel, initrd, shim, grub := all[names.kernel], all[names.initrd], all[names.shim], all[names.grub]
	return Agent{Kernel: kernel.reader(), Initrd: initrd.reader(), Shim: shim.reader(), GRUB: grub.reader(),
		Args: logLevel + names.consolesBeside(s.cfg.KernelArgs) + " " + s.cfg.KernelArgs, Version: kernel.etag + initrd.etag + shim.etag + grub.etag}, true
}

package netboot

import (
	"strings"
	"testing"
)

func TestKernelArgsMoveDebiansInstallerToTheSerialConsole(t *testing.T) {
	t.Parallel()
	const debian = "auto=true console=tty0"
	const serial = "console=ttyS1,57600n8"
	for name, c := range map[string]struct{ kernelArgs, profileArgs, want string }{
		"no kernel_args":         {"", debian, debian},
		"no serial console":      {"nomodeset console=tty0", debian, debian},
		"the second port":        {serial + " nomodeset", debian + " quiet", debian + " " + serial + " quiet"},
		"the profile's own port": {serial, debian + " console=ttyS0", debian + " console=ttyS0"},
		"another installer":      {serial, "inst.text console=tty0", "inst.text console=tty0"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSetup(t, ModeDHCP)
			s.cfg.KernelArgs = c.kernelArgs
			s.asks(Profile{Name: "debian", Kind: ProfileKernel, Kernel: "http://10.77.0.1:80/boot/file/aa/linux", Args: c.profileArgs})
			if got := s.scriptOf(macA); !strings.Contains(got, "/linux "+c.want+" || goto local\n") {
				t.Errorf("the script is\n%s\nwant the arguments %q", got, c.want)
			}
		})
	}
}

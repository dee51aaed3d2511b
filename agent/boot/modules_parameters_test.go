package boot

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/kmsg"
)

var parameterLines = map[string]string{
	"quiet ixgbe.allow_unsupported_sfp=1\n":          "map[ixgbe:[allow_unsupported_sfp=1]]",
	"usb-storage.delay_use=0 usb_storage.quirks=a,b": "map[usb_storage:[delay_use=0 quirks=a,b]]",
	"nvme.noacpi\tnvme.poll-queues=":                 "map[nvme:[noacpi poll-queues=]]",
	`a.b="c d.e=f" "g.h=i j" "k.l"`:                  `map[a:[b="c d.e=f"] g:[h="i j"] k:[l]]`,
	"ip=10.0.0.1 initrd=a.img .b=1 c.=1":             "map[]",
	"a.b=1 -- a.c=2":                                 "map[a:[b=1]]",
}

func TestParametersAreSortedByModule(t *testing.T) {
	for line, want := range parameterLines {
		if got := fmt.Sprint(parseParameters(line)); got != want {
			t.Errorf("%q gives %s, want %s", line, got, want)
		}
	}
}

func FuzzParameters(f *testing.F) {
	for line := range parameterLines {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		for module, given := range parseParameters(line) {
			if module == "" || strings.ContainsAny(module, "-.=") || slices.Contains(given, "") {
				t.Errorf("%q gives %q to %q", line, given, module)
			}
		}
	})
}

func TestParametersReachTheirModules(t *testing.T) {
	d := newHardware(t).drivers()
	d.parameters = parseParameters("usbcore.autosuspend=-1 usbcore.slepp xhci-hcd.quirks=many modprobe.blacklist=snd,usb-storage")
	d.kernelLog = func() []kmsg.Record { return []kmsg.Record{{Text: "usbcore: unknown parameter 'slepp' ignored"}} }
	var loads, said []string
	d.load = func(path, parameters string) error {
		loads = append(loads, strings.TrimSpace(moduleName(path)+" "+parameters))
		if parameters == "quirks=many" {
			return syscall.EINVAL
		}
		return nil
	}
	for _, name := range []string{"xhci_pci", "usb_storage", "usb_storage"} {
		d.Load(name, func(f string, a ...any) { said = append(said, fmt.Sprintf(f, a...)) })
	}
	if want := []string{"usbcore autosuspend=-1 slepp", "xhci_hcd quirks=many", "xhci_hcd", "xhci_pci"}; !slices.Equal(loads, want) {
		t.Errorf("loaded %q, want %q", loads, want)
	}
	if len(said) != 3 || !strings.Contains(said[0], "no parameter slepp") || !strings.Contains(said[1], "rejected quirks=many") || !strings.Contains(said[2], "blacklist") {
		t.Errorf("the console says %q", said)
	}
}

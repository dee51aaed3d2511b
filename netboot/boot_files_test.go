package netboot

import (
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/stall"
)

// withoutARM64 holds the files of a node built without arm64 packages.
func withoutARM64(t *testing.T) *bootfile.Files {
	t.Helper()
	files, err := bootfile.LoadFiles(testFilesWithout(pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, pxe.FileKernelARM64, pxe.FileInitrdARM64))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// Each machine is given the kernel of its own architecture, whoever asks for it.
func TestTheAgentIsOfTheMachinesArchitecture(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		arch  string // what the loader says it was built for
		files *bootfile.Files
		want  []string // in the script
	}{
		{"", nil, []string{"/vmlinuz ", "console=tty0 console=ttyS0,115200 lpmos.node="}},
		{"i386", nil, []string{"/vmlinuz "}},
		{"x86_64", nil, []string{"/vmlinuz ", "/initrd"}},
		{"arm64", nil, []string{"/vmlinuz-arm64 ", "/initrd-arm64", "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200 lpmos.node=", "lpmos.mac=" + macA, "lpmos.pin=", "lpmos.claim="}},
		{"arm32", nil, []string{"booting from the local disk. this node has no agent for arm machines"}},
		{"riscv64", nil, []string{"booting from the local disk. this node has no agent for riscv64 machines"}},
		{"arm64", withoutARM64(t), []string{"booting from the local disk. this node has no agent for arm64 machines"}},
		{"x86_64", withoutARM64(t), []string{"/vmlinuz "}},
	} {
		s := newSetup(t, ModeDHCP)
		if c.files != nil {
			s.cfg.Files = c.files
		}
		s.fleet.boots(macA, Decision{Action: pxe.BootAgent})
		ipxe := s.get("GET", "/boot/"+s.path(macA)+"/script?mac="+macA+"&arch="+c.arch).Body.String()
		// GRUB puts every word in quotes of its own.
		grub := strings.ReplaceAll(readTFTP(t, s.tftp(s.link), "boot/"+s.path(macA)+"/"+macA+"//"+c.arch+"/grub.cfg", netip.MustParseAddr("10.77.0.120")), "'", "")
		for _, want := range c.want {
			if !strings.Contains(ipxe, want) {
				t.Errorf("iPXE for %q is not told %q:\n%s", c.arch, want, ipxe)
			}
			if !strings.Contains(grub, want) && c.arch != "i386" {
				t.Errorf("GRUB for %q is not told %q:\n%s", c.arch, want, grub)
			}
		}
	}
}

// A node that has nothing for arm64 says so, and how to get it.
func TestANodeWithoutARM64SaysSo(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.cfg.Files = withoutARM64(t)
	s.fleet.boots(macA, Decision{Action: pxe.BootAgent})
	reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00011:UNDI:003016")}})
	if reply.BootFileName != "" {
		t.Errorf("it is given %q", reply.BootFileName)
	}
	seen := s.Events().Of(macA)
	if len(seen) == 0 || !strings.Contains(seen[len(seen)-1].Text, "because this node was built without boot files for arm64") {
		t.Errorf("its timeline has %+v", seen)
	}
	found, _ := new(stall.Detector).Find(seen, stall.MachineState{}, stall.OtherServers{}, s.clock())
	if last := seen[len(seen)-1]; last.End != event.EndNoLoader || !strings.Contains(found.Hint, "lpmos boot-image build") {
		t.Errorf("it ends with %+v", last)
	}
	if reply, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00007:UNDI:003016")}}); reply.BootFileName != pxe.LoaderUEFI {
		t.Errorf("an x86 machine is given %q", reply.BootFileName)
	}
}

func TestKernelArgsReplaceASerialConsoleOnARM64(t *testing.T) {
	t.Parallel()
	files, _ := bootfile.AgentFor("arm64")
	for args, want := range map[string]string{
		"quiet":                         "console=tty0 console=ttyS0,115200 console=ttyAMA0,115200",
		"console=ttyAMA1,115200":        "console=tty0 console=ttyS0,115200",
		"console=ttyS1,115200":          "console=tty0 console=ttyAMA0,115200",
		"console=ttyS1 console=ttyAMA1": "console=tty0",
	} {
		got := files.ConsolesBeside(args)
		if got != want {
			t.Errorf("with kernel_args %q, the default consoles are %q, want %q", args, got, want)
		}
	}
}

// The boot image of an earlier release lacks the iPXE of 2019, which is no error.
func TestTheIPXEOf2019IsServedIfPresent(t *testing.T) {
	t.Parallel()
	for _, name := range []string{pxe.LoaderBIOS2019, pxe.LoaderUEFI2019} {
		for _, present := range []bool{true, false} {
			fsys := testFilesWithout(name)
			if present {
				fsys[name] = &fstest.MapFile{Data: []byte("iPXE")}
			}
			files, err := bootfile.LoadFiles(fsys)
			if err != nil {
				t.Fatal(err)
			}
			_, overHTTP := files.Find(pxe.BootPath + name)
			_, _, overTFTP := (&tftpFiles{files: files}).find(name, netip.Addr{})
			if overHTTP != present || overTFTP != present {
				t.Errorf("%s: served over HTTP %v and over TFTP %v, want %v", name, overHTTP, overTFTP, present)
			}
		}
	}
}

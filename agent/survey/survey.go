// Package survey shows and records what LPMOS would detect on a machine that runs another Linux. It is safe on a
// production server: it sends only read-only commands to disks and the BMC, loads no driver, and changes no link.
package survey

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/kmsg"
	"github.com/lpmos/lpmos/agent/lldp"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// Survey is one look at a machine.
type Survey struct {
	Machine recording.Machine
	IsRoot  bool
	Preview Preview // nil in the boot image's build, which has no planner
}

// Preview prints what a node would do with the machine.
type Preview func(w io.Writer, inv wire.Inventory, readings wire.Readings, devices []Device)

// Device is a storage controller or a NIC, with the kernel module that drives it in the running OS, if any.
type Device struct{ Name, Module string }

// ThisMachine returns the machine as the boot image would find it.
func ThisMachine(version string) recording.Machine {
	m := recording.ThisMachine(version)
	m.Origin = recording.OriginLinux
	m.Probe = unconfigured{Probe: m.Probe, permanentMAC: permanentMAC}
	m.KernelLog = func() []string { return kmsg.Lines(aboutHardware(kmsg.Read()), recording.MaxKernelLines) }
	return m
}

// aboutHardware drops what a server in use logs of its work: packets, programs, users and file systems.
func aboutHardware(records []kmsg.Record) []kmsg.Record {
	// These drivers do not say which device they speak of.
	drivers := []string{"ata", "ahci", "nvme", "scsi", "mpt", "mpi3mr", "mega", "EDAC", "mce:", "ipmi", "IPMI", "DMI:", "I/O error", "critical "}
	return slices.DeleteFunc(records, func(r kmsg.Record) bool {
		return !r.OfDevice && !slices.ContainsFunc(drivers, func(name string) bool { return strings.HasPrefix(r.Text, name) })
	})
}

// announceEvery is how often switches send LLDP unless told otherwise, and a little more.
const announceEvery = 35 * time.Second

// Listen waits until every NIC with a link has received an LLDP frame, or until every switch should have sent one. The
// caller must close the listener. The listener is nil if the machine cannot listen.
func Listen(ctx context.Context, probe inventory.Probe, progress io.Writer) *lldp.Listener {
	if !probe.Exists("proc/net/packet") { // the socket would load a module
		return nil
	}
	listener := lldp.ListenOnly()
	isSilent := func(card string) bool {
		return text(probe, "sys/class/net/"+card+"/carrier") == "1" && len(listener.Frames(card)) == 0
	}
	_, _ = fmt.Fprintln(progress, "Waiting up to 35 seconds for LLDP frames from switches. Use --no-lldp to skip.")
	ctx, cancel := context.WithTimeout(ctx, announceEvery)
	defer cancel()
	for slices.ContainsFunc(probe.List("sys/class/net"), isSilent) {
		if plain.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	return listener
}

// CheckFile refuses a name that is taken, before the survey has cost any time.
func CheckFile(name string) error {
	_, err := os.Lstat(name)
	if err == nil {
		return fmt.Errorf("%s already exists; specify a different file after --record", name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Run prints the survey, and writes the recording into a new file.
func (s Survey) Run(ctx context.Context, out io.Writer, file string) error {
	r := recording.Take(ctx, s.Machine)
	p := printer{out}
	if !s.IsRoot {
		p.line("NOT ROOT: cannot read serial numbers, memory modules, disk contents, disk health, erase capabilities, or BMC")
		p.line("and switch details. The results below are incomplete and may be wrong. Run this command with sudo.\n")
	}
	p.machine(r.Inventory, r.Readings)
	if s.Preview != nil {
		s.Preview(out, r.Inventory, r.Readings, devices(s.Machine.Probe, r.Inventory))
	} else {
		p.line("\nThe boot image build of the agent does not include the planner. To preview disk selection and")
		p.line("missing drivers, use lpmos-agent_VERSION_linux_%s from a release.", r.Inventory.CPU.Arch)
	}

	anonymous, err := r.Anonymous(s.Machine.Private)
	if err != nil {
		return err
	}
	if err := writeNew(file, anonymous); err != nil {
		return fmt.Errorf("failed to write the recording: %w", err)
	}
	p.line("\nNothing was changed. The recording was saved to %s. Unlike the output above, it uses placeholders for", file)
	p.line("serial numbers, addresses and names. It is a text file, so you can review it before sharing.")
	return nil
}

// writeNew writes to nothing that is there, which might be a disk.
func writeNew(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(name)
		return err
	}
	return nil
}

// devices lists what the boot image needs a driver for.
func devices(files sysfs.Files, inv wire.Inventory) (list []Device) {
	const fibreChannel = "0c04"
	for _, d := range inv.PCI {
		module := ModuleOf(files, "sys/bus/pci/devices/"+d.Address)
		switch {
		case d.Storage() || d.Network():
			list = append(list, Device{d.Name(), module})
		case strings.HasPrefix(d.Class, fibreChannel):
			list = append(list, Device{"Fibre Channel controller " + d.ID() + " at " + d.Address, module})
		}
	}
	for _, card := range quirks.NICs(&inv) {
		device := "sys/class/net/" + card.Name + "/device"
		if lastElement(files.Resolve(device)) != card.Bus { // on USB, or in the processor
			list = append(list, Device{"NIC " + card.Name, ModuleOf(files, device)})
		}
	}
	return list
}

// IsPassthrough reports whether a module holds a device for a guest, or for a driver in user space such as DPDK's.
func IsPassthrough(module string) bool {
	return module == "pci_stub" || strings.Contains(module, "vfio") || strings.Contains(module, "uio") || strings.HasSuffix(module, "pciback")
}

// ModuleOf names the module that drives a device, or the driver if it is built into the kernel.
func ModuleOf(files sysfs.Files, device string) string {
	module := files.Link(device + "/driver/module")
	if module == "" {
		module = files.Link(device + "/driver")
	}
	return strings.ReplaceAll(lastElement(module), "-", "_")
}

func lastElement(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }

func text(files sysfs.Files, name string) string {
	return strings.TrimSpace(string(files.Bytes(name, 4096)))
}

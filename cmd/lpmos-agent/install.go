package main

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/kexec"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/recording"
	"github.com/lpmos/lpmos/agent/tpm"
	"github.com/lpmos/lpmos/agent/wire"
)

// efiVars is where the kernel shows the firmware's variables.
const efiVars = "/sys/firmware/efi/efivars"

// installer hands agent/install this machine's disks.
type installer struct {
	mac    string
	drives *inventory.Drives
	logf   func(format string, args ...any)
	// recorded is the machine for its recordings, which get the last failure of a task.
	recorded *recording.Machine
	// preloaded says that the latest install has already loaded the kernel for its fast boot.
	preloaded bool
	// hostKey is the public SSH host key of the latest install, if it has one.
	hostKey string
}

// Install writes the image the grant names to the disk it names, and empties the disks that it says.
func (i *installer) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	opt := install.Options{
		OwnProcess: true,
		Grant:      grant, Allowed: allowed, Source: src, BootMAC: i.mac, Report: report, Logf: i.logf,
		Disks: i.candidates, Changed: i.tellChanged,
		LoadDrivers: func(ctx context.Context, filesystem string) error { return loadDrivers(ctx, src, filesystem) },
		TPMSlot:     tpmSlot,
		RecoveryKey: func(ctx context.Context) (string, error) { return src.RecoveryKey(ctx, grant.TaskID, grant.Generation) },
	}
	i.preloaded, i.hostKey = false, ""
	opt.HostKey = func(public string) { i.hostKey = public }
	opt.PreloadKernel = func(image io.ReaderAt) {
		i.preloaded = kexec.Load(image, *grant.Plan.FastBoot) == nil // otherwise loadKernel tries again, and says why
	}
	if _, err := os.Stat(efiVars); err == nil {
		opt.EFIVars = efiVars
		opt.WithoutPXE = commandLine().Door != ""
	}
	trace := follow(&opt)
	err := outcome(install.Run(ctx, opt), report)
	var failure *wire.TaskError
	if errors.As(err, &failure) {
		i.recorded.Failure, err = trace.failed(*failure)
	}
	if err != nil {
		return err
	}
	if grant.Plan.Installs() {
		boot.SetHardwareClock(i.logf) // only now: a machine that is merely looked at is left as it is
	}
	return nil
}

// tpmSlot is the agent's only use of the TPM.
func tpmSlot() (luks.Slot, error) {
	device, err := tpm.Open(tpm.Device)
	if err != nil {
		return luks.Slot{}, err
	}
	defer func() { _ = device.Close() }()
	return tpm.NewSlot(device)
}

// loadDrivers fetches the drivers of a file system from a node, and gives them to the kernel.
func loadDrivers(ctx context.Context, src agent.Source, filesystem string) error {
	fetch := func(sha256 string) ([]byte, error) { return src.Drivers(ctx, sha256) }
	err := mount.Drivers{List: wire.DriverList, Fetch: fetch, Load: mount.LoadModule}.Provide(filesystem)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &wire.TaskError{Code: wire.CodeBootSetup, Details: err.Error(),
		Message: "failed to load the " + filesystem + " drivers required to write the first-boot data; network boot the machine again, then retry"}
}

// tellChanged lists on the console where the disk differs from the image on purpose.
func (i *installer) tellChanged(ranges []install.Range) {
	for _, r := range ranges {
		i.logf("changed from the image: %d bytes at offset %d (%s)", r.Length, r.Offset, r.Reason)
	}
}

// outcome is how an install ended. A disk that holds the finished install of this very grant is a
// success: the previous agent died before it could report it.
func outcome(err error, report func(wire.Progress)) error {
	if !errors.Is(err, install.ErrInstalled) {
		return err
	}
	report(wire.Progress{Stage: wire.StageConfiguring, Percentage: 100, Message: "installed"})
	return nil
}

// candidates looks at the disks as they are now.
func (i *installer) candidates() ([]install.Candidate, error) {
	var list []install.Candidate
	for _, d := range inventory.Collect(inventory.Options{Drives: i.drives, OnlyDisks: true}).Disks {
		list = append(list, install.Candidate{Disk: d, Path: "/dev/" + d.Name})
	}
	return list, nil
}

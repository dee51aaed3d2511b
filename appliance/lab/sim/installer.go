package sim

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// The simulated installer understands no answer file format. It only looks for disks and URLs in the text.
var (
	answerURL = lazyregexp.New(`http://[\w.:-]+` + fleet.AnswerPath + `[\w-]+/[\w.-]*`)
	upURL     = lazyregexp.New(`http://[\w.:-]+/up/[\w-]+`)
	// runsFirstBoot matches the setting of answer.toml that makes Proxmox run the file proxmox-first-boot.
	runsFirstBoot = lazyregexp.New(`(?m)^source *= *["']from-iso`)
)

// What the fleet prints after a machine's name, for programs that follow it.
const (
	InstallerStartedLine = "started an installer"
	OSStartedLine        = "runs the OS of its installer"
	OSStoppedLine        = "stopped the OS of its installer"
)

// answerAttempts lets a node restart while an installer needs its answer files. They are a second apart.
const answerAttempts = 30

// installerOS is an OS that an installer wrote.
type installerOS struct {
	upURL    string // empty if the answer files have none
	behavior OSBehavior
}

// runProfile runs a boot profile, if it is an installer. Nil asks for a reboot.
func (m *machine) runProfile(ctx context.Context, script string) error {
	m.enter("installer")
	text, err := m.fetchAnswers(ctx, script)
	if err != nil {
		return err
	}
	targets, err := disksNamedIn(text, m.hw.inv.Disks[:len(m.hw.files)])
	if err != nil {
		return err
	}
	m.installerStarts++
	m.r.Say("%s %s (%d so far)", m.name(), InstallerStartedLine, m.installerStarts)
	behavior := m.behavior(wire.Plan{FirstBoot: wire.FirstBoot{UserData: text}})
	m.mu.Lock()
	m.homes, m.byInstaller, m.cameUp = nil, nil, false
	m.plan = wire.Plan{Erase: planning.PlanDisk(m.hw.inv.Disks[targets[0]])}
	m.mu.Unlock()
	for _, i := range targets {
		if err := m.hw.files[i].writeInstallerOS(m.hw.inv.Disks[i].LogicalSector); err != nil {
			return fmt.Errorf("installer: %w", err)
		}
	}
	if behavior.Fail {
		return errors.New("the installer failed after it erased the disk")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byInstaller = &installerOS{upURL: upURL.FindString(text), behavior: behavior}
	return nil
}

// fetchAnswers returns the boot script and all answer files that it leads to.
func (m *machine) fetchAnswers(ctx context.Context, script string) (string, error) {
	text := script
	var fetched []string
	for i := 0; i < len(answerURL.FindAllString(text, -1)); i++ {
		url := answerURL.FindAllString(text, -1)[i]
		base, name := path.Split(url)
		switch {
		case name == "" && !strings.Contains(script, "s="+base), name == fleet.RescueKeysFile:
			continue
		case name == "": // Ubuntu's NoCloud data source
			url += "user-data"
		case name == "proxmox.iso": // the ISO has a copy of this file
			url = base + "answer.toml"
		case path.Ext(name) == ".iso":
			continue
		}
		if slices.Contains(fetched, url) {
			continue
		}
		fetched = append(fetched, url)
		answer, err := m.card.HTTP(ctx, url)
		for attempt := 1; err != nil && attempt < answerAttempts && plain.Sleep(ctx, time.Second) == nil; attempt++ {
			answer, err = m.card.HTTP(ctx, url)
		}
		if err != nil {
			return "", fmt.Errorf("the installer cannot download %s: %w", path.Base(url), err)
		}
		text += "\n" + string(answer)
		if name == "proxmox.iso" && runsFirstBoot.Match(answer) {
			text += "\n" + base + "proxmox-first-boot"
		}
	}
	return text, nil
}

// writeInstallerOS replaces the disk's contents with a GPT and one XFS partition, whose GUIDs are new each time.
func (d diskFile) writeInstallerOS(sector int) error {
	const mib = 1 << 20
	f, err := d.open()
	if err != nil {
		return err
	}
	size := int64(d.Bytes)
	root := disk.Partition{Kind: disk.TypeLinux, Unique: disk.MakeGUID(rand.Text()), Label: "root",
		Start: mib, Size: (size/mib - 2) * mib}
	err = errors.Join(f.Truncate(0), f.Truncate(size),
		disk.WriteGPT(f, size, int64(sector), disk.MakeGUID(rand.Text()), nil, []disk.Partition{root}))
	_, writeErr := f.WriteAt([]byte(oldSignature), root.Start)
	return errors.Join(err, writeErr, f.Close())
}

// runInstallerOS reports the first boot, and returns when the power is cut.
func (m *machine) runInstallerOS(ctx context.Context, os *installerOS, lease pxeclient.Lease) {
	var behavior OSBehavior
	if !m.cameUp {
		behavior = os.behavior
	}
	if plain.Sleep(ctx, behavior.Slow) != nil {
		return
	}
	m.r.Say("%s %s", m.name(), OSStartedLine)
	defer m.r.Say("%s %s", m.name(), OSStoppedLine)
	for !m.cameUp && !behavior.Silent && os.upURL != "" && m.post(ctx, os.upURL, formType, "") != nil {
		if plain.Sleep(ctx, time.Second) != nil {
			return
		}
	}
	m.cameUp = true
	m.r.note(m.r.up, m.mac.String())
	m.runOS(ctx, wire.Plan{}, behavior, nil, lease)
}

package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// An unbootable image is refused before a disk is chosen for it.
func TestAnImageOfAnotherArchitectureIsRefused(t *testing.T) {
	for _, c := range []struct {
		machine, image string
		code           refusal.Code
		says           string // in the error, or in the warnings
	}{
		{"amd64", "amd64", "", ""},
		{"amd64", "", "", ""},
		{"", "arm64", "", ""},
		{"arm64", "arm64", "", ""},
		{"arm64", "amd64", refusal.Conflict, "image debian-12 is built for amd64 and will not boot on web1, which is an arm64 machine"},
		{"amd64", "arm64", refusal.Conflict, "image debian-12 is built for arm64 and will not boot on web1, which is an amd64 machine"},
		{"arm64", "", "", "this is an arm64 machine, and the CPU architecture of image debian-12 cannot be determined from its partition table"},
	} {
		inv := inventory(sda())
		inv.CPU.Arch = c.machine
		img := debian()
		img.Arch = c.image
		p, err := planFor(idleMachine(inv), settings.Settings{}, img)
		says := strings.Join(p.Warnings, "; ")
		if err != nil {
			says = err.Error()
		}
		if refusal.CodeOf(err) != c.code || !strings.Contains(says, c.says) || c.says == "" && says != "" {
			t.Errorf("an image for %q on %q: %v, %q; want %q, %q", c.image, c.machine, err, says, c.code, c.says)
		}
	}
}

func imageConfiguredBy(config wire.Configurer, note string) *planning.Image {
	img := imageWithFacts()
	f := img.Facts
	f.Version, f.Config, f.ConfigNote, f.User, f.BIOS, f.UEFI = wire.FactsVersion, config, note, "debian", true, true
	return img
}

func TestThePlanSaysWhatWillNotReachTheSystem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		config         wire.Configurer
		why, warn, say string
	}{
		{wire.ConfigCloudInit, "", "", "the default user, debian"},
		{wire.ConfigCloudInit, "it ignores the network", "it ignores the network; remove", ""},
		{wire.ConfigNone, "it has no cloud-init", "or user data, and will not report its first boot, because it has no cloud-init; use", ""},
		{wire.ConfigWindows, "", "is Windows", ""},
		{wire.ConfigTalos, "its platform is not known", "its platform is not known", ""},
		{"", "it is encrypted", "", "could not verify that image debian-12 applies"},
	} {
		p := mustPlan(t, twoDisks(), settings.Settings{}, imageConfiguredBy(c.config, c.why))
		warnings, notes := strings.Join(p.Warnings[1:], "\n"), strings.Join(p.Notes, "\n") // the first is about the choice of the disk
		if !strings.Contains(warnings, c.warn) || (c.warn == "") != (warnings == "") || !strings.Contains(notes, c.say) {
			t.Errorf("%q: warnings %q, notes %q", c.config, warnings, notes)
		}
	}
}

func TestADiskWithOtherSectorsGetsAHint(t *testing.T) {
	t.Parallel()
	d := sda()
	d.LogicalSector = 4096
	_, err := planFor(waitingMachine(currentInventory(d)), settings.Settings{}, imageWithFacts())
	wantError(t, err, "has 4096-byte sectors")
	wantError(t, err, "--sector 4096")
}

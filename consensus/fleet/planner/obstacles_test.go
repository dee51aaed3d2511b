package planner

import (
	"errors"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

func TestARefusalNamesTheLaterObstacles(t *testing.T) {
	t.Parallel()
	const notReady, willNotBoot = "not_ready_for_mirror", finding.WillNotComeBack
	for name, c := range map[string]struct {
		change func(*pairing)
		want   []string
	}{
		"only the mirror": {func(*pairing) {}, []string{notReady}},
		"NIC driver":      {func(p *pairing) { p.remove("bnx2x") }, []string{notReady, willNotBoot}},
		"second NIC":      {func(p *pairing) { p.remove("ice") }, []string{notReady, "no_driver"}},
		"disk drivers": {func(p *pairing) {
			p.remove("nvme")
			p.remove("mpt3sas")
		}, []string{notReady, willNotBoot}},
		"data disks": {func(p *pairing) { p.Settings.Data = dataOf(t, `{"raid":"1","mount":"/srv"}`) },
			[]string{notReady, "data_needs_tools", "too_few_data_disks"}},
		"one disk and no bootloader": {func(p *pairing) {
			p.inv.Disks = p.inv.Disks[:1]
			p.facts.UEFI = false
		}, []string{notReady, "one_disk_for_mirror", willNotBoot}},
		"preparing would be in vain": {func(p *pairing) {
			p.facts.Preparation.NoMirror = "btrfs"
			p.remove("bnx2x")
		}, []string{"cannot_be_mirrored"}},
		"mirrored root": {func(p *pairing) {
			p.Settings.Mirror = false
			p.inv.Host = &wire.Host{Storage: &wire.HostStorage{Root: wire.RootMirrored,
				RootDisks: []wire.DiskID{p.inv.Disks[0].ID(), p.inv.Disks[1].ID()}}}
			p.remove("bnx2x")
		}, []string{"root_is_mirrored", notReady, willNotBoot}},
	} {
		p := newPairing()
		p.Settings.Disk = ""
		p.Settings.Mirror = true
		p.facts.MirrorReady = false
		c.change(p)
		_, err := Make(p.Input)
		refused, ok := errors.AsType[*refusal.Error](err)
		if !ok {
			t.Fatalf("%s: got %v, want a refusal", name, err)
		}
		got := []string{refused.Finding.Kind}
		for _, hint := range refused.Finding.Hints {
			got = append(got, hint.Kind)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v: %v", name, got, c.want, err)
		}
		if p.facts.MirrorReady || p.facts.Tools != nil {
			t.Errorf("%s: the image's facts were changed", name)
		}
	}
}

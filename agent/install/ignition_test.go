package install

import (
	"context"
	"errors"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func ignitionGrant(m wire.Manifest, size int64, filesystem string) wire.Grant {
	g := grantFor(m, size, wire.Contents{})
	g.Plan.Layout = wire.Layout{SeedLast: true}
	g.Plan.FirstBoot.System = wire.ConfigCoreOS
	g.Plan.FirstBoot.Ignition = &wire.IgnitionPlace{Partition: 3, Filesystem: filesystem}
	g.PlanHash = g.Plan.Hash()
	return g
}

func TestNothingIsErasedWithoutTheDriversForIgnition(t *testing.T) {
	t.Parallel()
	source := newSource(t, gptImage(t, 20*mib), 512)
	for _, loading := range []error{nil, fail(wire.CodeBootSetup, nil, "no node has them")} {
		disk, asked := newMemDisk(32*mib, 512), ""
		err := installTo(context.Background(), ignitionGrant(source.man, 32*mib, "unheard-of"), source.again(), disk, func(o *Options) {
			o.LoadDrivers = func(_ context.Context, filesystem string) error {
				asked = filesystem
				return loading
			}
		})
		var failed *wire.TaskError
		if !errors.As(err, &failed) || failed.Code != wire.CodeBootSetup || !failed.Untouched || disk.writes > 0 || asked != "unheard-of" {
			t.Errorf("asked for %q, made %d writes: %v", asked, disk.writes, err)
		}
	}
}

func TestTheSeedHoldsOnlyWhatItsSystemReads(t *testing.T) {
	t.Parallel()
	const config = "machine:\n  a: {{name}}\n"
	for _, c := range []struct {
		system   wire.Configurer
		userData string
		files    int
		gets     string
	}{
		{wire.ConfigTalos, config, 4, "machine:\n  a: \"web-1\"\n"},
		{wire.ConfigTalos, "", 3, ""},
		{wire.ConfigTalosMetal, config, 1, ""},
		{wire.ConfigFlatcar, `{"ignition":{}}`, 1, ""},
	} {
		g := wire.Grant{Plan: wire.Plan{FirstBoot: wire.FirstBoot{System: c.system, UserData: c.userData, Values: map[string]string{"name": "web-1"}}}}
		files := map[string]string{}
		for _, f := range seedFilesFor(g, "", hostKey{}) {
			files[f.Name] = string(f.Data)
		}
		if len(files) != c.files || files["user-data"] != c.gets || files[MarkerName] == "" {
			t.Errorf("%s gets %q", c.system, files)
		}
	}
}

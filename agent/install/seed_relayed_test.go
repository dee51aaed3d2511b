package install

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/ignition"
	"github.com/lpmos/lpmos/agent/storage"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestWithoutAReportAddressASystemIsSetUpButDoesNotReport(t *testing.T) {
	t.Parallel()
	for system, want := range map[wire.Configurer]string{
		"": storage.MountUnit, wire.ConfigCoreOS: storage.MountUnit, wire.ConfigFlatcar: storage.MountUnit,
		wire.ConfigTalos: `hostname: "web"`,
	} {
		g := wire.Grant{Plan: wire.Plan{FastBoot: &wire.BootEntry{}, Storage: &wire.Storage{Mirror: &wire.Mirror{}},
			FirstBoot: wire.FirstBoot{System: system, Hostname: "web"}}}
		var all strings.Builder
		for _, f := range seedFilesFor(g, "", hostKey{}) {
			all.Write(f.Data)
			if f.Name == "vendor-data" && system == "" {
				for _, part := range mimeParts(t, string(f.Data)) {
					all.WriteString(part.Content)
				}
			}
		}
		if system == wire.ConfigCoreOS || system == wire.ConfigFlatcar {
			setup := ignition.Setup{FirstBoot: g.Plan.FirstBoot, Homes: homes(g), Storage: g.Plan.Storage}
			for _, f := range setup.Files("") {
				all.Write(f.Data)
			}
		}
		if !strings.Contains(all.String(), want) {
			t.Errorf("system %q lacks %s", system, want)
		}
		for _, report := range []string{"phone_home", "lpmos-up", "lpmos-boot", wire.ReportUnit} {
			if strings.Contains(all.String(), report) {
				t.Errorf("system %q gets %s", system, report)
			}
		}
	}
}

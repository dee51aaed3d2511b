package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/osname"
)

func TestChoosingAnImage(t *testing.T) {
	t.Parallel()
	// As 49fb182 stored them, as they are stored now, and as set by a user.
	images := map[string]osname.KnownSystem{
		"ubuntu-24.04-server-cloudimg-amd64":      {Name: "ubuntu", Version: "24.04-server-cloudimg-amd64"},
		"jammy-server-cloudimg-amd64":             {Name: "ubuntu", Version: "22.04"},
		"rocky-9-genericcloud-base.latest.x86_64": {Name: "rocky", Version: "9"},
		"debian-12-genericcloud-amd64":            {Name: "debian", Version: "12"},
		"debian-12.1":                             {Name: "debian", Version: "12.1"},
		"ol9u8_x86_64-kvm-b293":                   {Name: "oracle", Version: "9.8"},
		"leap-16.0-minimal":                       {Name: "opensuse", Version: "16.0"},
		"front":                                   {Name: "web", Version: "3"},
	}
	var all []*fleet.Image
	for name, s := range images {
		all = append(all, &fleet.Image{Name: name, OSType: s.Name, OSVersion: s.Version})
	}
	for _, c := range []struct {
		os, version string
		want        string // names, by the first letters
	}{
		{"rocky", "9", "rocky-9"}, {"rocky", "", "rocky-9"}, {"rocky9", "", "rocky-9"}, {"rocky", "8", ""}, {"rocky", "9.8", ""},
		{"ubuntu", "24.04", "ubuntu-24.04"}, {"ubuntu", "24", "ubuntu-24.04"}, {"ubuntu", "noble", "ubuntu-24.04"}, {"noble", "", "ubuntu-24.04"}, {"ubuntu", "2", ""},
		{"ubuntu", "", "jammy ubuntu-24.04"}, {"debian", "12", "debian-12-generic debian-12.1"}, {"debian", "12.1", "debian-12.1"}, {"debian", "1", ""},
		{"oracle", "9", "ol9u8"}, {"ol", "9.8", "ol9u8"}, {"opensuse-leap", "16.0", "leap"}, {"web", "3", "front"}, {"web", "", "front"},
		// A wrong word in a name never leads to another image.
		{"debian-web", "", ""}, {"debian", "web", ""}, {"rocky-9-gpu", "", ""}, {"ubuntu", "server", ""}, {"jammy-web", "", ""}, {"", "", ""},
	} {
		fit := fitting(all, c.os, c.version)
		ok := len(fit) == len(strings.Fields(c.want))
		for _, prefix := range strings.Fields(c.want) {
			found := false
			for _, img := range fit {
				found = found || strings.HasPrefix(img.Name, prefix)
			}
			ok = ok && found
		}
		if !ok {
			t.Errorf("%q %q fits %d images, want %q", c.os, c.version, len(fit), c.want)
			for _, img := range fit {
				t.Log("  ", img.Name)
			}
		}
	}
}

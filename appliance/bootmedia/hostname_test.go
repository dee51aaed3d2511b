package bootmedia

import (
	"context"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// namingCluster has one new machine, and records the names that it is offered.
type namingCluster struct {
	Cluster
	name string
}

func (c *namingCluster) Propose(_ context.Context, body fleet.Body) (any, error) {
	switch b := body.(type) {
	case fleet.SurveyMachine:
		c.name = b.Hostname
		return &fleet.Machine{ID: "m-1"}, nil
	case fleet.PutMachines:
		c.name = "renamed to " + b.Edits[0].Name
	}
	return nil, nil
}

func TestANewMachineTakesOnlyItsOwnHostname(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hostname string
		root     wire.RootLayout
		newID    string
		want     string
	}{
		{"web", wire.RootOnOneDisk, "m-1", "web"},
		{"Mail.Example.org.", wire.RootMirrored, "m-1", "renamed to mail.example.org"},
		{"mail.example.org", wire.RootMirrored, "known already", "mail.example.org"},
		{"web.localdomain", wire.RootOnOneDisk, "m-1", "web"},
		{"localhost.localdomain", wire.RootOnOneDisk, "m-1", ""},
		{"rescue", wire.RootUnknown, "m-1", ""},
		{"rescue-customer-eu.example.net", wire.RootUnknown, "m-1", ""},
		{"debian", wire.RootOnNoDisk, "m-1", ""},
	} {
		cluster := &namingCluster{}
		inv := wire.Inventory{Host: &wire.Host{Storage: &wire.HostStorage{Root: c.root}}}
		_, err := (&Service{Cluster: cluster}).Survey(t.Context(), fleet.SurveyMachine{NewID: c.newID, Hostname: c.hostname, Inventory: inv}, "")
		if err != nil || cluster.name != c.want {
			t.Errorf("%s with root %s: got %q and error %v, want %q", c.hostname, c.root, cluster.name, err, c.want)
		}
	}
}

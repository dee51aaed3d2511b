//go:build system

package journey

import (
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

//tier:no-qemu
func TestARackWithFaultyBMCsLosesItsLeaderAcrossSites(t *testing.T) {
	faultyBMCsLoseTheirLeader(t, threeSites)
}

// Every site has a fleet at the same time. One command at the first site installs them all, and powers them off.
//
//tier:no-qemu
func TestAFleetAtEverySite(t *testing.T) {
	t.Parallel()
	r := newRack(t, lab.Options{Sites: 3, Simulated: true})
	sites := r.state().Sites
	for _, site := range sites {
		r.startFleet("--site", site.Name, "--machines", "2", "--disks", "ssd:99M")
	}
	r.awaitMatches("state=discovered power=on", 6)
	for _, site := range sites {
		r.awaitMatches("region="+site.Name, 2)
	}
	r.expect(r.lpmos("status"), 0)
	r.run(r.lpmos("install", "--select", "*", "--confirm", "6", "--wait"))
	for _, b := range r.bmcs() {
		r.askPower(b, types.PowerRequest{Action: "off", Hard: true})
	}
	r.awaitMatches("state=installed power=off", 6)
	for _, b := range r.bmcs() {
		if b.Power || b.PowerOffs != 1 {
			t.Errorf("got BMC %+v, want one power-off", b)
		}
	}
}

// A discovery that is asked for at the first site finds the BMCs of the last, and they can then be switched.
//
//tier:no-qemu
func TestBMCsAreDiscoveredAtAnotherSite(t *testing.T) {
	t.Parallel()
	r := emptyRack(t, lab.Options{Sites: 3, Simulated: true})
	site, _ := r.machineSite()
	r.startFleet("--unknown", "--machines", "2")
	r.await("the BMCs are there", func() bool {
		all, _ := r.c.BMCs(r.ctx)
		return len(all) == 2
	})
	network := netip.PrefixFrom(netip.MustParsePrefix(site.BMCNetwork).Addr(), 29)
	discover := r.lpmos("bmc", "discover", network.String(), "--region", site.Name, "--user", lab.BMCUser,
		"--password-file", "/dev/stdin", "--confirm-hosts", "2", "--confirm", "2")
	discover.Stdin = strings.NewReader(lab.BMCPassword + "\n")
	r.run(discover)
	r.awaitMatches("region="+site.Name, 2)
	for _, m := range r.matches("*") {
		r.run(r.lpmos("machine", "power", m.ID, "on", "--netboot"))
	}
	r.awaitMatches("state=discovered power=on", 2)
}

// An install behind a slow WAN link leaves the disk alone until the whole image is at its site.
//
//tier:no-qemu
func TestAnInstallWaitsForItsImageBehindASlowLink(t *testing.T) {
	t.Parallel()
	image := tinyImage(t)
	r := emptyRack(t, lab.Options{Sites: 3, Simulated: true})
	site, _ := r.machineSite()
	r.startFleet("--machines", "1", "--disks", "ssd:99M:used")
	r.awaitMatches("power=on", 1)
	b := r.bmcs()[0]
	disk := filepath.Join(r.dir, "machines", b.Machine+".raw")
	before := hashFile(t, disk)

	r.run(r.lpmos("lab", "limit", "--dir", r.dir, site.Name, "1mbit"))
	r.importImage("tiny", image)
	r.run(r.lpmos("install", b.MAC, "--image", "tiny", "--erase-data", "--confirm", "1"))
	id := r.behind(b).TaskID
	local := client.AtTheNode(r.Nodes()[site.Number-1].DataDir())
	r.await("the site has the approval and a part of the image", func() bool {
		approved, _ := local.Task(r.ctx, id)
		return approved.Approval != nil && r.chunksAt(site.Node) > 0
	})
	waiting := r.task(id)
	t.Logf("meanwhile: %s", waiting.PhaseText)
	if waiting.Status != wire.StatusApproved || hashFile(t, disk) != before {
		t.Fatalf("the task is %s (%s), want an approved one that has not touched its disk", waiting.Status, waiting.PhaseText)
	}

	r.run(r.lpmos("lab", "limit", "--dir", r.dir, site.Name, "off"))
	r.erasedOnceInAudit(r.until(id, "comes up", cameUp))
	sameAsImage(t, disk, image)
}

// chunksAt is how many chunks of images a node has.
func (r *rack) chunksAt(node string) (chunks int) {
	var cluster types.ClusterView
	r.call("GET", "/api/v1/cluster", nil, &cluster)
	i := slices.IndexFunc(cluster.Members, func(m types.Member) bool { return m.Name == node })
	if i < 0 {
		return 0
	}
	for _, image := range cluster.Members[i].Described.Images {
		chunks += image.Have
	}
	return chunks
}

// Machines boot and are installed at one site while the leader at another is killed.
//
//tier:no-qemu
func TestASimulatedFleetLosesADistantLeader(t *testing.T) {
	t.Parallel()
	r := newRack(t, lab.Options{Sites: 3, Simulated: true})
	r.everyNodeHolds("tiny")
	r.run(r.lpmos(r.simCommand("--machines", "20", "--install", "2", "--image", "tiny="+tinyImage(t),
		"--kill-node", r.leader()+"@50%", "--limit", "3m")...))
}

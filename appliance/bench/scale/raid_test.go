//go:build system

package scale

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc/bmcsim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	raidBMCs   = 200
	raidDrives = 8

	// These are the intervals of package power.
	pollInterval    = 2 * time.Minute
	storageInterval = time.Hour
)

// BenchmarkRAIDPolling reports the idle CPU usage of a node that polls 200 BMCs with RAID controllers. The BMCs run in
// this process, so their work is not counted.
func BenchmarkRAIDPolling(b *testing.B) {
	runtime.LockOSThread() // a node dies with the thread that has started it, and Network.Do ends threads
	defer runtime.UnlockOSThread()
	polling, control := start(b, filepath.Join(b.TempDir(), "data")), start(b, filepath.Join(b.TempDir(), "data"))
	bmcs := polling.plugRAIDBMCs()
	polling.lpmos("bmc-network", "add", "127.0.9.0/24")
	polling.importRAIDMachines(true)
	control.importRAIDMachines(false)
	testkit.Until(b, "the node has stored the drives of every machine", func() bool {
		time.Sleep(time.Second) // the request is not cheap
		return polling.countRAIDReadings(true) == raidBMCs
	})

	logins := countLogins(bmcs)
	began, before, controlBefore := time.Now(), polling.cores(), control.cores()
	time.Sleep(pollInterval)
	testkit.Until(b, "every BMC has been polled", func() bool {
		for i, bmc := range bmcs {
			if state := bmc.State(); state.Logins == logins[i] || state.Sessions > 0 {
				return false
			}
		}
		return true
	})
	period := time.Since(began).Seconds()
	withoutBMCs := control.cores() - controlBefore
	cycle := polling.cores() - before - withoutBMCs
	polls := 0
	for i, count := range countLogins(bmcs) {
		polls += count - logins[i]
	}

	// A requested reading stands in for the hourly one. It costs more, because it has its own login and a response.
	before = polling.cores()
	if read := polling.countRAIDReadings(false); read != raidBMCs {
		b.Fatalf("got the drives of %d machines, want %d", read, raidBMCs)
	}
	storage := polling.cores() - before

	shares := []float64{withoutBMCs / period, cycle / pollInterval.Seconds(), storage / storageInterval.Seconds()}
	fmt.Printf("%-44s %10s %16s\n", "", "CPU time", "share of a core")
	row := func(what string, seconds, share float64) {
		fmt.Printf("%-44s %8.2f s %14.2f %%\n", what, seconds, 100*share)
	}
	row("the same machines without BMCs", withoutBMCs, shares[0])
	row(fmt.Sprintf("one poll cycle (%d logins)", polls), cycle, shares[1])
	row("one reading of all drives", storage, shares[2])
	fmt.Printf("%-55s %14.2f %%\n", "total", 100*(shares[0]+shares[1]+shares[2]))
}

func raidSerial(n int) string { return fmt.Sprintf("SRV%07d", n) }

func raidAddress(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 9, byte(n + 1)}) }

// plugRAIDBMCs serves BMCs of all vendors on the loopback interface of the node's namespace.
func (n *node) plugRAIDBMCs() (all []*bmcsim.BMC) {
	vendors := bmcsim.RAIDVendors()
	for i := range raidBMCs {
		raid := &bmcsim.RAID{Volumes: []bmcsim.Volume{{Level: "1", Bays: []int{0, 1}}, {Level: "6", Bays: []int{2, 3, 4, 5, 6, 7}}}}
		for bay := range raidDrives {
			raid.Drives = append(raid.Drives, bmcsim.Drive{Serial: fmt.Sprintf("D%03d%d", i, bay), Bytes: 960e9})
		}
		host := &bmcsim.IdleHost{}
		if err := host.PowerOn(false); err != nil {
			n.t.Fatal(err)
		}
		bmc := bmcsim.New(bmcsim.Config{Host: host, User: "root", Password: "simulated", Serial: raidSerial(i),
			Vendor: vendors[i%len(vendors)], RAID: raid})
		err := n.network.Do(func() error {
			unplug, err := bmc.Plug(n.t.Context(), raidAddress(i), 443, 623)
			if err == nil {
				n.t.Cleanup(unplug)
			}
			return err
		})
		if err != nil {
			n.t.Fatal(err)
		}
		all = append(all, bmc)
	}
	return all
}

func (n *node) importRAIDMachines(withBMCs bool) {
	text := []byte("name,mac,serial,bmc,bmc_user,bmc_password\n")
	for i := range raidBMCs {
		bmc := ",,"
		if withBMCs {
			bmc = fmt.Sprintf("redfish://%s,root,simulated", raidAddress(i))
		}
		text = fmt.Appendf(text, "db-%d,02:00:00:00:00:%02x,%s,%s\n", i, i, raidSerial(i), bmc)
	}
	file := filepath.Join(n.t.TempDir(), "hosts.csv")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		n.t.Fatal(err)
	}
	n.lpmos("machine", "import", file)
}

// countRAIDReadings returns the number of machines that have a stored reading, or else a fresh one.
func (n *node) countRAIDReadings(stored bool) int {
	query := types.RAIDQuery{Selection: types.Selection{Select: "*"}, Stored: stored}
	readings, err := client.AtTheNode(n.data).ReadRAID(n.t.Context(), query)
	if err != nil {
		n.t.Fatal(err)
	}
	return len(slices.DeleteFunc(readings.Machines, func(r types.RAID) bool { return r.ChangedAt.IsZero() || (!stored && !r.Fresh) }))
}

func countLogins(bmcs []*bmcsim.BMC) (counts []int) {
	for _, bmc := range bmcs {
		counts = append(counts, bmc.State().Logins)
	}
	return counts
}

package journey

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The two commands are those of "Addresses from a pattern" in docs/inventory.md.
func TestFortyStaticAddressesInTwoCommands(t *testing.T) {
	d := delivery{rack: newRack(t, lab.Options{Simulated: true}), machines: 40, list: filepath.Join(t.TempDir(), "hosts.csv")}
	hosts := "name,mac,rack\n"
	for i := 1; i <= d.machines; i++ {
		hosts += fmt.Sprintf("node-%02d,52:54:00:00:07:%02x,r7\n", i, i)
	}
	if err := os.WriteFile(d.list, []byte(hosts), 0o600); err != nil {
		t.Fatal(err)
	}
	d.run(d.lpmos("machine", "import", d.list))
	check := d.switchOn()
	d.awaitAll(types.PhaseDiscovered)

	d.run(d.lpmos("machine", "set", "--select", "rack=r7", "--address", "10.77.0.{51..90}/24", "--gateway", "10.77.0.1"))
	d.run(d.lpmos("install", "--select", "rack=r7", "--image", "tiny", "--static", "--wait", "--confirm", "40"))
	check()
}

package journey

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Forty machines run the agent's own code against the real program.
func TestARackIsChecked(t *testing.T) {
	r := newRack(t, lab.Options{Simulated: true})
	fleet := r.lpmos("lab", "sim", "--dir", r.dir, "--quick", "--short", "0.1", "--machines", "40", "--disks", "nvme,nvme",
		"--plant", "3=no-dimm,17=old-bios,22=slow-link,39=failing-disk")
	fleet.Stdout = testWriter{t}
	wait := r.start(fleet)
	t.Cleanup(func() {
		r.do(fleet.Process.Signal(os.Interrupt))
		wait()
	})
	r.await("all machines have sent readings", func() bool {
		var list types.MachineList
		r.call("GET", "/api/v1/machines?select=switch=leaf-1", nil, &list)
		return len(list.Machines) == 40
	})

	out, err := r.lpmos("machine", "check", "--select", "*", "--seconds", "2", "--json").Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 {
		t.Fatalf("the check ends with %v: %s", err, out)
	}
	var table types.CheckTable
	r.do(json.Unmarshal(out, &table))
	named := map[string]string{}
	for _, m := range table.Machines {
		if m.Result != "good" || len(m.Cells.Findings) > 0 {
			named[m.Name] = m.Result + ": " + strings.Join(m.Cells.Findings, " | ")
		}
	}
	want := map[string]string{
		"sim00003": "differs: 39 of 40 have 8 DIMMs of 32 GiB; sim00003 has 7",
		"sim00017": "differs: 39 of 40 have BIOS 1.0; sim00017 has 0.9",
		"sim00022": "differs: 39 of 40 have 2 links of 10 Gbit/s; sim00022 has 1 link of 10 Gbit/s and 1 link of 1 Gbit/s",
		"sim00039": "bad: disk SIMD00039 is failing: SMART predicts a failure (the disk is in PCIe slot 1)",
	}
	if diff := cmp.Diff(want, named); diff != "" {
		t.Errorf("named (-want +got):\n%s", diff)
	}
	if len(table.Machines) != 40 || slices.ContainsFunc(table.Machines, func(m types.Checkup) bool { return m.TestedAt.IsZero() }) {
		t.Errorf("not all were tested: %s", table.Summary)
	}

	said := r.run(r.lpmos("machine", "check", "sim00004", "--seconds", "2"))
	if !strings.Contains(said, "leaf-1 Ethernet5 (10 Gbit/s), leaf-2 Ethernet5 (10 Gbit/s)") || !strings.Contains(said, "1 machine: 1 healthy") {
		t.Errorf("a good machine is shown as:\n%s", said)
	}
}

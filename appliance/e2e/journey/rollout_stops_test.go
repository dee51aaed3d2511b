//go:build system

package journey

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func (r *rack) newestBatch() types.Batch {
	var all types.BatchList
	r.call("GET", "/api/v1/batches", nil, &all)
	if len(all.Batches) == 0 {
		r.t.Fatal("there is no batch")
	}
	return all.Batches[0]
}

// awaitStop waits until the rollout stops for that cause, and checks that every view says so.
func (r *rack) awaitStop(cause string) *types.RollState {
	r.t.Helper()
	var b types.Batch
	r.await("the rollout stops with "+cause, func() bool {
		b = r.newestBatch()
		return b.Roll.Cause == cause
	})
	r.expect(r.lpmos("status"), 0, "STOPPED", b.Roll.Failure, b.Roll.Advice)
	r.expect(r.lpmos("batch", "show", b.ID), 0, b.Roll.Failure, b.Roll.Advice)
	r.expect(r.lpmos("batch", "resume", b.ID), 5, b.Roll.Failure, b.Roll.Advice)
	return b.Roll
}

// runPrinted runs a printed command line, and answers its prompts for one machine.
func (r *rack) runPrinted(line string) {
	r.t.Helper()
	for command := range strings.SplitSeq(line, "; ") {
		args := strings.Fields(command)[1:]
		if slices.Contains(args, "--restart") {
			args = append(args, "--confirm", "1")
		}
		cmd := r.lpmos(args...)
		out, _ := cmd.CombinedOutput()
		r.t.Logf("%s\n%s", command, out)
		if code := cmd.ProcessState.ExitCode(); code != 0 {
			r.t.Fatalf("its exit code is %d, want 0", code)
		}
	}
}

//tier:no-qemu
func TestThePrintedCommandsContinueARollout(t *testing.T) {
	t.Parallel()
	r := lendingRack(t, oneNode, 5)
	r.run(r.lpmos("policy", "set", "--cap", "100", "--power-gap", "0"))
	r.run(r.lpmos("install", "--select", "*", "--confirm", "5", "--wait"))
	r.run(r.lpmos("lab", "bmc", "--dir", r.dir, "sim0", "--fault", "wrong-password"))
	r.run(r.lpmos("reinstall", "--select", "*", "--restart", "--erase-data", "--at-a-time", "1", "--confirm", "5"))

	stop := r.awaitStop("not_shut_down")
	r.run(r.lpmos("machine", "protect", r.simName(1)))
	r.run(r.lpmos("lab", "bmc", "--dir", r.dir, "sim0", "--heal"))
	r.runPrinted(stop.FixCommand)

	r.runPrinted(r.awaitStop("protected").FixCommand)

	r.run(r.lpmos("machine", "power", r.simName(0), "off", "--confirm", "1"))
	r.runPrinted(r.awaitStop("off").FixCommand)

	r.run(r.lpmos("machine", "set", r.simName(3), "--out-of-service", "fan"))
	r.runPrinted(r.awaitStop("out_of_service").FixCommand)
	r.run(r.lpmos("machine", "protect", r.simName(4)))
	r.runPrinted(r.awaitStop("protected").SkipCommand)
	if b := r.newestBatch(); b.State != "done" || b.Up != 4 {
		t.Errorf("the rollout is %s, want it done with 4 machines up: %s", b.State, b.Text)
	}
}

package installcmd

import (
	"context"
	"slices"
	"time"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	restartToTake = "it is not in the agent; restart it from the network"
	// withdrawTime is short, because requests that are not withdrawn soon lapse.
	withdrawTime = 3 * time.Second
)

// whyNotRequested is "" if the machine is to boot the agent next time. No machine is kept from its OS for a
// confirmation that nobody can give.
func (f *follower) whyNotRequested(m types.AbsentMachine) string {
	switch {
	case m.Problem != "":
		return m.Problem
	case !f.hasTerminal:
		return "it may have data, and there is no terminal to confirm it; run " + f.cmd.CommandPath() + " " + cli.ShellQuoted(m.Name)
	}
	return ""
}

// requestBoots has the machines that may still be taken boot the agent next time. That includes those in the agent,
// which somebody may restart to change a firmware setting.
func (f *follower) requestBoots(ctx context.Context, waiting types.Review) error {
	var wanted []string
	for _, row := range waiting.Machines {
		a := f.arrivalOf(row)
		a.isAbsent = false
		if f.hasTerminal && !a.isDecided {
			wanted = append(wanted, row.MachineID)
		}
	}
	for _, m := range waiting.Absent {
		// Also with a problem: the node has to remember that it has sent a machine back to its disk.
		if f.hasTerminal && !f.absentee(m).isDecided {
			wanted = append(wanted, m.MachineID)
		}
	}
	err := f.setRequests(ctx, wanted)
	if err != nil && isNodeFailure(err) {
		return err
	}
	for _, m := range waiting.Absent {
		why := f.whyNotRequested(m)
		if why == "" && err != nil {
			why = "cannot request its next boot: " + err.Error()
		}
		f.noteAbsent(f.absentee(m), why)
	}
	return nil
}

func (f *follower) absentee(m types.AbsentMachine) *arrival {
	return f.arrivalOf(types.ReviewRow{MachineID: m.MachineID, Name: m.Name})
}

// noteAbsent names a machine once, with what the user can do. why is "" if its boot has been requested.
func (f *follower) noteAbsent(a *arrival, why string) {
	if a.lastLine == "" {
		a.isAbsent = true
	}
	switch {
	case a.isDecided:
	case why == "" && a.isAbsent:
		f.record(a, "absent", restartToTake)
	case why != "" && (a.isAbsent || f.hasTerminal): // without a terminal, it was skipped when it came
		f.record(a, "left_out", why)
	}
}

// setRequests renews the requests for the wanted machines, and withdraws the others that this command has made.
func (f *follower) setRequests(ctx context.Context, wanted []string) error {
	ctx, cancel := context.WithTimeout(ctx, cli.Silence)
	defer cancel()
	slices.Sort(wanted)
	unwanted := slices.DeleteFunc(f.requested, func(id string) bool {
		_, isWanted := slices.BinarySearch(wanted, id)
		return isWanted
	})
	f.requested = wanted
	send := func(ids []string, withdraw bool) error {
		for chunk := range slices.Chunk(ids, fleet.MaxBatch) {
			if err := f.nodes.Asked().RequestAgent(ctx, types.AgentRequests{MachineIDs: chunk, Withdraw: withdraw}); err != nil {
				return err
			}
		}
		return nil
	}
	_ = send(unwanted, true) // otherwise they lapse
	return send(wanted, false)
}

// withdrawRequests also works after Ctrl-C.
func (f *follower) withdrawRequests() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(f.cmd.Context()), withdrawTime)
	defer cancel()
	_ = f.setRequests(ctx, nil) // it reports no error for withdrawals
}

package machinecmd

import (
	"io"
	"strings"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/powercmd"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showAttention prints the "Needs attention" section at the top of machine show. It prints nothing if all is well.
func showAttention(w io.Writer, m types.Machine) {
	var rows strings.Builder
	showReasons(&rows, m)
	if rows.Len() == 0 {
		return
	}
	cli.Row(w, "Needs attention")
	showReasons(w, m)
	if len(warningsOf(m, false)) > 0 {
		cli.Row(w, "to resolve", "lpmos machine resolve "+cli.ShellQuoted(m.Name))
	}
	cli.Row(w)
}

// showReasons adds to the troubles what the state and the health say further down.
func showReasons(w io.Writer, m types.Machine) {
	for _, p := range m.Problems {
		if string(p.Kind) == string(m.Phase) || p.Kind == types.ProblemUnreachable { // the other kinds have longer explanations below
			cli.Row(w, strings.ToUpper(string(p.Kind)), p.Text)
		}
	}
	if m.OutOfService == "" {
		cli.OptionalRows(w, "HARDWARE", strings.Join(unaccepted(m), "\n"))
	}
	if len(m.MissingDisks) == 0 {
		cli.OptionalRows(w, "POOL", m.Verdict.Unsettled)
	}
	showTroubles(w, m)
}

func showRevocation(w io.Writer, m types.Machine) {
	if m.Verdict.Revoked == "" || m.Revocation == nil {
		return
	}
	cli.OptionalRows(w, "REVOKED", strings.Join(m.Revocation.Bootloaders, "\n"))
	cli.OptionalRows(w, "next step", strings.Join(m.Revocation.Steps, "\n")+"\nSee docs/secure-boot.md.")
}

func showTroubles(w io.Writer, m types.Machine) {
	powercmd.ShowPowerProblem(w, m.Power)
	if job := m.BMCJob; job != nil && job.NeedsAttention {
		cli.Row(w, "BMC JOB", job.Subject+": "+job.Text)
		if !job.Open {
			cli.Row(w, "next step", "repeat the change, or dismiss this with lpmos machine cancel-job "+cli.ShellQuoted(m.Name))
		}
	}
	if m.IDConflict != "" {
		cli.Row(w, "QUESTION", m.IDConflict)
	}
	for _, t := range m.Troubles {
		cli.Row(w, "TROUBLE", t)
	}
	showRevocation(w, m)
	if m.Verdict.NoKey != "" {
		cli.Row(w, "NO KEY", m.Verdict.NoKey)
		cli.Row(w, "next step", "While the TPM still works, save the passphrase of each volume: "+
			"run clevis luks pass -d DEVICE -s 1 on the machine. See docs/encryption.md.")
	}
	if m.Stall != nil {
		cli.Row(w, "STALLED", m.Stall.Text+", since "+cli.When(m.Stall.Since))
		cli.Row(w, "next step", cli.StallHint(m.Stall.ID, m.Stall.Hint, m.Name))
	}
	if m.Held != nil {
		cli.Row(w, "HELD", m.Held.Reason+", since "+cli.When(m.Held.Since))
	}
	if m.Storage.Degraded() {
		showStorageHealth(w, m.Storage)
	}
	for _, id := range m.MissingDisks {
		cli.Row(w, "MISSING DISK", id.String()+" was removed without being erased; once it is accounted for, run lpmos machine resolve "+m.Name+" missing-disks")
	}
	if m.NotBooted != nil {
		cli.Row(w, "NOT BOOTED", m.NotBooted.Reason)
	}
}

package main

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
)

func restartFlag(cmd *cobra.Command, restart *bool) {
	cmd.Flags().BoolVar(restart, "restart", false, "approve from the last report, then power the machine on, or restart it if it is running")
}

const advanceNote = "nothing is erased unless the agent finds the disk as shown"

// showStart says how a machine gets to netboot, and how old the report is that its plan rests on.
func showStart(w io.Writer, machine string, s *api.Start) {
	if s == nil {
		return
	}
	row(w, "START", machine+" "+s.Text)
	if s.InAdvance {
		row(w, "in advance", "its disks were last seen at "+when(s.ReportedAt)+"; "+advanceNote)
	}
	if s.Later != "" {
		row(w, "LATER", laterNote(s))
	}
}

// laterNote says why a plan cannot be approved yet.
func laterNote(s *api.Start) string {
	switch {
	case s == nil:
		return "not running the agent; netboot it, then approve its plan"
	case s.Later == "":
		return "not running the agent; netboot it, then approve its plan, or give --restart to approve it now"
	}
	return "not running the agent, and " + s.Later + "; approve its plan once it has netbooted"
}

func taskRetry(node *nodeFlags) *cobra.Command {
	var restart bool
	cmd := taskVerb(node, "retry", "Try a finished task again; it needs a new approval", func(c *client.Client, ctx context.Context, id string) (api.Task, error) {
		if restart {
			return c.RetryWithRestart(ctx, id)
		}
		return c.RetryTask(ctx, id)
	})
	restartFlag(cmd, &restart)
	return cmd
}

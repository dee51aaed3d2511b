package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/imagecmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TaskCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "task", Short: "Manage individual install and erase tasks",
		Long: "A task is a single install or erase on one machine. Its plan lists the disks to erase, and nothing " +
			"is erased until the plan is approved. lpmos install creates and approves tasks in one step.\n\n" +
			"TASK is a machine name, a task ID or an ID prefix.\n\n" +
			"A machine name selects that machine's open task. If no task is open, show and retry use the latest task."}
	cmd.AddCommand(taskList(node), taskShow(node), taskCreate(node), taskApprove(node), taskReject(node),
		confirm.WithSelect(node, taskCancel(node), "cancel the tasks of %s"),
		confirm.WithSelect(node, taskRetry(node), ""), confirm.WithSelect(node, taskScan(node), ""),
		taskDelete(node))
	return cmd
}

func taskShow(node *cli.Node) *cobra.Command {
	var whole, withAnswers bool
	cmd := &cobra.Command{Use: "show TASK", Short: "Show a task with its plan and log", Args: cli.Exactly(1, cli.TaskArgument),
		Example: `  lpmos task show web-14`,
		RunE: node.WithTask(cli.OpenOrLatestTask, func(cmd *cobra.Command, c *client.Client, id string) error {
			t, err := c.Task(cmd.Context(), id)
			if err != nil {
				return err
			}
			shown := struct {
				types.Task
				Answers *types.Answers `json:"answers,omitempty"`
			}{Task: t}
			if withAnswers {
				answers, err := c.Answers(cmd.Context(), t.ID)
				if err != nil {
					return err
				}
				shown.Answers = &answers
			}
			return node.Print(cmd.OutOrStdout(), shown, func(w io.Writer) {
				showTask(w, t, whole)
				showAnswers(w, t.MachineName, shown.Answers)
			})
		})}
	showUserDataFlag(cmd, &whole)
	showAnswersFlag(cmd, &withAnswers)
	return cmd
}

// sources says where the bytes of an install came from.
func sources(d wire.ProgressDetails) string {
	var parts []string
	if d.BytesFromNeighbours > 0 {
		parts = append(parts, cli.Size(d.BytesFromNeighbours)+" from peers")
	}
	if d.BytesDownloaded > d.BytesFromNeighbours {
		parts = append(parts, cli.Size(d.BytesDownloaded-d.BytesFromNeighbours)+" from a node")
	}
	if d.BytesKept > 0 {
		parts = append(parts, cli.Size(d.BytesKept)+" already on the disk")
	}
	return strings.Join(parts, ", ")
}

func showTask(w io.Writer, t types.Task, wholeUserData bool) {
	cli.Row(w, "task", t.ID)
	// A problem or an error gets its own line below.
	if t.PhaseText == t.Problem || t.Error != nil && t.PhaseText == t.Error.Message {
		cli.Row(w, "status", t.Status)
	} else {
		cli.Row(w, "status", cli.JoinWords(string(t.Status), "("+t.PhaseText+")"))
	}
	cli.OptionalRows(w, "batch", t.BatchID)
	showWork(w, t.Image, t.Erase, t.EraseDisks)
	cli.OptionalRows(w, "command", string(t.EraseCommand))
	if t.Copies != nil && (t.Copies.Problem == "" || !strings.Contains(t.PhaseText, t.Copies.Problem)) {
		imagecmd.ShowCopies(w, t.Copies)
	}
	cli.Row(w, "machine", cli.JoinWords(t.MachineName, t.TargetMAC))
	showSettings(w, t.Settings, wholeUserData)
	if p := t.Progress; p != nil {
		if t.Erase == "" && t.Profile == "" { // an erase has lines for its disks, and an installer reports no progress
			cli.Row(w, "progress", fmt.Sprintf("%.0f %% %s %s", p.Percentage, p.Stage, p.Message))
		}
		cli.OptionalRows(w, "sources", sources(p.Details))
		showEmptying(w, t)
	}
	if t.Problem != "" {
		cli.Row(w, "problem", t.Problem)
	}
	if t.Error != nil {
		cli.Row(w, "error", t.Error.Message)
		cli.OptionalRows(w, "details", t.Error.Details)
		if t.Error.Code == wire.CodeDiskError && !t.Error.Replace {
			cli.Row(w, "next step", "replace the disk or choose another one, then retry")
		}
		if t.Error.Code == wire.CodeTPM {
			cli.Row(w, "next step", "fix or clear the TPM in the firmware setup (LPMOS never clears it), then retry")
		}
		showTrace(w, t)
	}
	for _, warning := range t.Warnings {
		cli.Row(w, "WARNING", warning)
	}
	if t.Approval != nil {
		cli.Row(w, "decided", fmt.Sprintf("by %s at %s %s", t.Approval.People(), cli.When(t.Approval.At), t.Approval.Notes))
	}
	if approval := t.FirstApproval; approval != nil {
		cli.Row(w, "first approval", fmt.Sprintf("by %s at %s; a second approval is required", approval.By, cli.When(approval.At)))
	}
	if t.Status == wire.StatusNeedsReview {
		cli.Row(w, "REVIEW", t.Review)
	}
	if t.Held != nil {
		cli.Row(w, "HELD", t.Held.Reason+", since "+cli.When(t.Held.Since))
	}
	if t.CameUp != nil {
		cli.Row(w, "first boot", cli.JoinWords(cli.When(t.CameUp.At), "as", t.CameUp.Hostname, t.CameUp.IP))
	}
	cli.OptionalRows(w, "cloud-init", view.FirstBootText(t.FirstBoot))
	ShowStart(w, t.MachineName, t.Start)
	if len(t.Actions) > 0 {
		cli.Row(w, "actions", strings.Join(t.Actions, ", "))
	}
	if t.Plan != nil {
		_, _ = fmt.Fprintln(w)
		confirm.ShowPlan(w, t.Plan, t.PlanDisks, t.PlanHash)
	}
	_, _ = fmt.Fprintln(w)
	for _, l := range t.Logs {
		cli.Row(w, cli.When(l.At), l.Text)
	}
}

func taskCreate(node *cli.Node) *cobra.Command {
	var req types.TaskRequest
	var settings settingsFlags
	var whole bool
	net := fleet.NetworkConfig{}
	cmd := &cobra.Command{Use: "create --machine MACHINE|--mac MAC --image NAME|--profile NAME|--preset NAME", Short: "Create an install task for later approval", Args: cobra.NoArgs,
		Long: "Creates an install task for one machine. Approve it with lpmos task approve. To do both in one step, " +
			"or for multiple machines, use lpmos install.\n\n" +
			diskRulesHelp + "\n\n" +
			"User data may be compressed with gzip.",
		Example: `  lpmos task create --machine web-01 --image debian-13 --ssh-keys team.pub
  # Use a preset for a machine that has not been discovered yet
  lpmos task create --mac 52:54:00:12:34:56 --preset web --hostname web-02
  # Select the disk with a rule
  lpmos task create --machine db-1 --preset db --disk 'ssd <1TB not usb'`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
			if req.TargetMAC == "" && req.MachineID == "" {
				return &cli.UsageError{Err: errors.New("specify a machine with --mac or --machine")}
			}
			if settings.given.Image == "" && settings.given.Profile == "" && req.Preset == "" {
				return &cli.UsageError{Err: errors.New("specify --preset, --profile or --image, for example --image debian-13")}
			}
			req.Without, err = settings.switchedOff(cmd)
			if err != nil {
				return err
			}
			if req.Preset != "" {
				if err := settings.storage.refuseClearing(cmd); err != nil {
					return err
				}
				if req.Settings.Network, err = baseNetwork(cmd, c, types.BatchRequest{Preset: req.Preset, Without: req.Without}); err != nil {
					return err
				}
			}
			if err := settings.apply(cmd, &req.Settings); err != nil {
				return err
			}
			req.Without = append(req.Without, settings.omittedNetworkParts(cmd, req.Settings.Network)...)
			req.OSType, req.Settings.Image = settings.given.Image, ""
			if req.MachineID != "" {
				if req.MachineID, err = cli.MachineID(cmd.Context(), c, req.MachineID); err != nil {
					return err
				}
			}
			req.NetworkConfig = &net
			if req.ShownPower, err = confirmNewTask(cmd, c, req); err != nil {
				return err
			}
			t, err := c.CreateTask(cmd.Context(), req)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { showTask(w, t, whole) })
		})}
	f := cmd.Flags()
	f.StringVar(&req.TargetMAC, "mac", "", "MAC address of a new or existing machine")
	f.StringVar(&req.MachineID, "machine", "", "ID, name, MAC address or serial number of an existing machine")
	f.StringVar(&req.RegionID, "region", "", "task region (default: the machine's region)")
	f.StringVar(&net.Hostname, "hostname", "", "hostname or FQDN of the installed OS")
	f.StringVar(&req.Preset, "preset", "", "preset to use for settings that are not specified")
	restartFlag(cmd, &req.Restart)
	confirm.ConfirmFlag(cmd, confirm.ShutDownMachines)
	settings.add(cmd)
	settings.addWithout(cmd)
	showUserDataFlag(cmd, &whole)
	return cmd
}

// decided is a task after an approval. Approved lets a script see that a second one is still needed.
type decided struct {
	types.Task
	Approved bool `json:"approved"`
}

func taskApprove(node *cli.Node) *cobra.Command {
	var a confirm.ApprovalFlags
	var restart, whole, allowLockout bool
	cmd := &cobra.Command{Use: "approve TASK", Short: "Approve a task's plan, which erases the disk",
		Long: "Shows the plan and prompts for the serial number of the disk to erase (or its WWN or path if it has no serial number). In scripts, " +
			"use --yes with --expect-serial or --plan-hash.\n\n" +
			"If a second approval is required, the exit code is 6 and nothing is erased until another user approves.",
		Example: `  # Read the plan, and type the serial number of the disk
  lpmos task approve web-14
  # In a script
  lpmos task approve web-14 --yes --expect-serial S4EVNX0M123456`,
		Args: cli.Exactly(1, cli.TaskArgument),
		RunE: node.WithTask(cli.OpenTask, func(cmd *cobra.Command, c *client.Client, id string) error {
			t, err := c.ReviewTask(cmd.Context(), id, restart)
			if err != nil {
				return err
			}
			if t.Plan == nil {
				return noPlan(t)
			}
			isRefused := len(t.WillFail) > 0 && !allowLockout
			if a.ShowOnly {
				if !isRefused {
					node.OfferCommand(cmd, confirm.Confirmation(t.PlanHash, t.Start.Change())...)
				}
				return node.Print(cmd.OutOrStdout(), t.Plan, func(w io.Writer) {
					confirm.ShowPlan(w, t.Plan, t.PlanDisks, t.PlanHash)
					showSettings(w, t.Settings, whole)
					imagecmd.ShowCopies(w, t.Copies)
					ShowStart(w, t.MachineName, t.Start)
					ShowWarnings(w, t.Warnings)
				})
			}
			if isRefused { // before the prompt, which would be in vain
				return &cli.ConflictError{Err: errors.New("machine " + t.MachineName + ": " + types.LockoutProblem(t.WillFail))}
			}
			if s := t.Second; s != nil && !a.Yes && !a.OverCap && (s.First == "" || s.Refusal != "") {
				cli.OptionalRows(cmd.ErrOrStderr(), "SECOND APPROVAL:", cmp.Or(s.Refusal, s.Text))
				showWaysPastCap(cmd.ErrOrStderr(), *s)
			}
			if !a.Yes && t.Copies != nil && t.Copies.Problem != "" {
				_, _ = fmt.Fprintln(cli.Notes(cmd), "the install will be delayed:", t.Copies.Problem)
			}
			if t.Copies != nil && t.Copies.Wait != "" {
				_, _ = fmt.Fprintln(cli.Notes(cmd), t.Copies.Wait)
			}
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowStart(w, t.MachineName, t.Start) }); err != nil {
				return err
			}
			if !a.Yes || whole {
				if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showSettings(w, t.Settings, whole) }); err != nil {
					return err
				}
			}
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowWarnings(w, t.Warnings) }); err != nil {
				return err
			}
			if err := a.Check(cmd, t.Plan, t.PlanDisks, t.PlanHash, "lpmos task approve "+t.ID+" --dry-run"); err != nil {
				return err
			}
			if err := confirmLateTask(&a, cmd, c, t, restart); err != nil {
				return err
			}
			shown, err := a.ConfirmRestart(cmd, c, t.MachineName, t.Start.Change(), t.Start.IsUnverified())
			if err != nil {
				return err
			}
			OfferOverCap(node, cmd, t.Second)
			t, err = c.Decide(cmd.Context(), t.ID, types.Decision{ShownPower: shown, Approved: true, PlanHash: cmp.Or(a.PlanHash, t.PlanHash), ConfirmSerial: t.Confirm,
				Disks: approvedDisks(t.Plan), Notes: a.Notes, Restart: restart, OverCap: a.OverCap, AllowLockout: allowLockout})
			if err != nil {
				return err
			}
			err = node.Print(cmd.OutOrStdout(), decided{t, t.FirstApproval == nil}, func(w io.Writer) {
				if t.FirstApproval != nil {
					cli.Row(w, "first approval", t.ID, t.PhaseText+": nothing is erased until then")
					return
				}
				cli.Row(w, "approved", t.ID, t.PhaseText)
			})
			if err == nil && t.FirstApproval != nil {
				err = &cli.ExitStatus{Code: cli.ExitWaiting}
			}
			return err
		})}
	a.Add(cmd)
	allowLockoutFlag(cmd, &allowLockout)
	showUserDataFlag(cmd, &whole)
	restartFlag(cmd, &restart)
	return cmd
}

// approvedDisks is the number that the approval of a plan which does more than install on one disk has to give, and else 0.
func approvedDisks(p *wire.Plan) int {
	if p.Erasure == nil && p.Storage == nil && len(p.AlsoErase) == 0 {
		return 0
	}
	return len(p.Disks())
}

func noPlan(t types.Task) error {
	err := &cli.ConflictError{Err: fmt.Errorf("task %s has no plan to approve: %s", t.ID, cli.JoinWords(t.PhaseText, t.Problem))}
	if t.Start == nil || t.Problem != "" {
		return err
	}
	return &cli.Hinted{Err: err, Hint: t.MachineName + " is " + laterNote(t.Start)}
}

func taskReject(node *cli.Node) *cobra.Command {
	var notes string
	cmd := &cobra.Command{Use: "reject TASK", Short: "Reject a task's plan, so that it writes nothing", Args: cli.Exactly(1, cli.TaskArgument),
		Example: `  lpmos task reject web-14 --note 'this is the wrong disk'`,
		RunE: node.WithTask(cli.OpenTask, func(cmd *cobra.Command, c *client.Client, id string) error {
			t, err := c.Decide(cmd.Context(), id, types.Decision{Notes: notes})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { cli.Row(w, "rejected", t.ID) })
		})}
	cmd.Flags().StringVar(&notes, "note", "", "note to store with the approval or rejection")
	return cmd
}

func taskDelete(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "delete TASK", Short: "Delete a task", Args: cli.Exactly(1, cli.TaskArgument),
		Example: `  lpmos task delete t-01kd3v7q8w5e2r9t4y6x1z0abc`,
		RunE: node.WithTask(cli.OpenTask, func(cmd *cobra.Command, c *client.Client, id string) error {
			if err := c.DeleteTask(cmd.Context(), id); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), "deleted", id)
		})}
}

// WatchTasks follows the tasks that the arguments name, or else everything.
func WatchTasks(node *cli.Node) func(*cobra.Command, []string) error {
	return node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		var ids []string
		for _, word := range args {
			id, err := cli.TaskID(cmd.Context(), c, word, cli.OpenOrLatestTask)
			if err != nil {
				return err
			}
			ids = append(ids, id)
		}
		return watch(cmd.Context(), c, node.JSON, ids, cmd.OutOrStdout())
	})
}

// showTrace gives what the disks and the kernel said last before a task failed.
func showTrace(w io.Writer, t types.Task) {
	if len(t.Error.Trace) == 0 {
		return
	}
	label := "last commands"
	for _, line := range t.Error.Trace {
		cli.Row(w, label, line)
		label = " "
	}
	cli.Row(w, "bug report", "run lpmos machine record "+t.MachineName+" before the machine reboots")
}

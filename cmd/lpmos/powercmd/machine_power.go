package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

var PowerVerbs = []string{"status", "on", "off", "restart", "identify", "identify-off"}

// powerResult is how a request ended for one machine.
type powerResult struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	types.Power
}

// powerOptions are the arguments and flags of "machine power".
type powerOptions struct {
	request types.PowerRequest
	filter  string
	noWait  bool
}

func MachinePower(node *cli.Node) *cobra.Command {
	var o powerOptions
	cmd := &cobra.Command{Use: "power MACHINE…|--select FILTER " + strings.Join(PowerVerbs, "|"), Short: "Power machines on or off, power cycle them, or show their power state",
		Long: "Controls machine power through the BMC (see lpmos machine bmc) and waits for the result. Ctrl-C does not cancel the action; it only stops " +
			"waiting.\n\n" +
			"The off and restart actions request a graceful shutdown, and force the power off after the timeout set in the policy. " +
			"The identify action turns on the chassis identify LED. While a power action is in progress, status " +
			"returns immediately with the last known state and the current step.\n\n" +
			"If you specify multiple machines or use --select, out-of-service machines are skipped and protected machines are " +
			"not shut down. To control such a machine, run the command for that machine only.\n\n" +
			"The exit code is 1 if the action failed for any machine.",
		Example: `  # Power cycle a machine and boot it from the network
  lpmos machine power web-3 restart --netboot
  # Power off three machines
  lpmos machine power web-1 web-2 web-3 off
  # Power on node03 to node09
  lpmos machine power 'node[03-09]' on
  # Power on all powered-off machines in a rack
  lpmos machine power --select 'rack=r7 power=off' on`,
		Args: o.parse,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			names, _ := namesAndAction(args)
			switch {
			case len(names) == 0:
				return o.switchSelected(cmd, node, c)
			case cli.AreSeveral(cmd.Context(), c, names):
				return o.switchNamed(cmd, node, c, names)
			}
			return o.switchOne(cmd, node, c, names[0])
		})}
	confirm.SelectFlag(cmd, &o.filter)
	confirm.ConfirmFlag(cmd, "machines to power off or reboot")
	cmd.Flags().BoolVar(&o.request.CancelInstall, "cancel-install", false, "with on or restart: cancel any approved install or erase that would run when the machine boots")
	cmd.Flags().BoolVar(&o.request.Hard, "hard", false, "with off or restart: force the power off without a graceful shutdown")
	cmd.Flags().BoolVar(&o.request.Netboot, "netboot", false, "with on or restart: boot from the network once")
	cmd.Flags().BoolVar(&o.noWait, "no-wait", false, "return as soon as the node has accepted the request")
	return cmd
}

// powerActions are the API's names for the verbs.
var powerActions = map[string]string{"status": "status", "on": "on", "off": "off", "restart": "cycle", "cycle": "cycle",
	"identify": "identify", "identify-off": "identify_off"}

// namesAndAction takes the verb from the end or else from the beginning, so a machine may be named like one.
func namesAndAction(args []string) (names []string, action string) {
	if len(args) == 0 {
		return nil, ""
	}
	last := len(args) - 1
	if powerActions[args[last]] != "" {
		return args[:last], powerActions[args[last]]
	}
	return args[1:], powerActions[args[0]]
}

func (o *powerOptions) parse(cmd *cobra.Command, args []string) error {
	names, action := namesAndAction(args)
	hasNames := len(names) > 0
	if action == "" || hasNames == cmd.Flags().Changed("select") {
		return &cli.UsageError{Err: fmt.Errorf("specify machines or --select FILTER, followed by one of %s", strings.Join(PowerVerbs, ", "))}
	}
	r := &o.request
	r.Action = action
	switch {
	case r.Hard && r.Action != "off" && r.Action != "cycle":
		return &cli.UsageError{Err: errors.New("--hard applies only to off and restart")}
	case r.Netboot && r.Action != "on" && r.Action != "cycle":
		return &cli.UsageError{Err: errors.New("--netboot applies only to on and restart")}
	case r.CancelInstall && !o.starts():
		return &cli.UsageError{Err: errors.New("--cancel-install applies only to on and restart")}
	}
	return nil
}

func (o *powerOptions) switchOne(cmd *cobra.Command, node *cli.Node, c *client.Client, name string) error {
	id, err := cli.MachineID(cmd.Context(), c, name)
	if err != nil {
		return err
	}
	m, err := c.Machine(cmd.Context(), id)
	if err != nil {
		return err
	}
	if err := o.confirmOne(cmd, c, m); err != nil {
		return err
	}
	m, err = c.Power(cmd.Context(), id, o.requestFor(m.ApprovedInstall))
	if err != nil {
		return err
	}
	r := powerResult{m.ID, m.Name, m.Power}
	if !o.noWait {
		if r, err = awaitPowerUntil(cmd, c, id, o.isAnswered); err != nil {
			return err
		}
	}
	return cmp.Or(node.Print(cmd.OutOrStdout(), r, func(w io.Writer) { cli.Row(w, r.Name, powerText(r.Power)) }), r.err())
}

func (o *powerOptions) starts() bool { return o.request.Action == "on" || o.request.Action == "cycle" }

// isAnswered does not keep a status waiting for an earlier request, which may take as long as a network boot.
func (o *powerOptions) isAnswered(p types.Power) bool {
	return isIdle(p) || o.request.Action == "status" && p.Switching
}

// question is what has to be confirmed, such as "restart %s". It is empty unless machines are shut down.
func (o *powerOptions) question() string {
	return map[string]string{"off": "power off %s", "cycle": "reboot %s"}[o.request.Action]
}

// requestFor binds the request to the install, which may be nil, that was shown for its machine.
func (o *powerOptions) requestFor(shown *types.ApprovedInstall) types.PowerRequest {
	r := o.request
	if o.question() != "" {
		r.Shutdowns = new(1)
	}
	if o.starts() {
		r.Erases = (&types.Effect{Install: shown}).ErasedPlan()
	}
	return r
}

// confirmOne says what switching a machine that was named leads to, and has that confirmed.
func (o *powerOptions) confirmOne(cmd *cobra.Command, c *client.Client, m types.Machine) (err error) {
	erases := o.starts() && m.ApprovedInstall != nil
	err = cli.Table(cmd.ErrOrStderr(), func(w io.Writer) {
		if m.OutOfService != "" && (o.starts() || o.question() != "") {
			cli.Row(w, "WARNING", m.Name+" is out of service: "+m.OutOfService)
		}
		if m.Protected && o.question() != "" {
			cli.Row(w, "WARNING", m.Name+" is protected")
		}
		if m.Power.Unverified && o.question() != "" {
			cli.Row(w, "WARNING", "the BMC of "+m.Name+" is "+IdentityText(m.Power))
		}
		if m.BMCJob != nil && m.BMCJob.BootWarning != "" && o.starts() {
			cli.Row(w, "WARNING", m.Name+": "+m.BMCJob.BootWarning)
		}
		if erases {
			confirm.ShowApprovedInstall(w, m.Name, m.ApprovedInstall, o.request.CancelInstall)
		}
	})
	if err == nil && erases && !o.request.CancelInstall {
		o.request.CancelInstall, err = confirm.AskAboutInstalls(cmd, m.ApprovedInstall.Erase != "")
	}
	if err != nil || o.question() == "" || needsNoQuestion(cmd, m) {
		return err
	}
	return confirm.ConfirmShutdowns(cmd, c, 1, fmt.Sprintf(o.question(), m.Name))
}

// needsNoQuestion reports whether nothing runs on any of the machines, and their BMCs are surely theirs.
// A number that was given is checked all the same.
func needsNoQuestion(cmd *cobra.Command, machines ...types.Machine) bool {
	mayRun := func(m types.Machine) bool { return !m.RunsNothing || m.Power.Unverified }
	return !cmd.Flag("confirm").Changed && !slices.ContainsFunc(machines, mayRun)
}

func (o *powerOptions) switchSelected(cmd *cobra.Command, node *cli.Node, c *client.Client) error {
	all, err := confirm.Matching(cmd, c, o.filter)
	if err != nil {
		return err
	}
	_, err = o.switchAll(cmd, node, c, all)
	return err
}

// switchNamed switches nothing unless every name is a machine's.
func (o *powerOptions) switchNamed(cmd *cobra.Command, node *cli.Node, c *client.Client, names []string) error {
	named, err := cli.NamedMachines(cmd.Context(), c, names)
	if err != nil {
		return err
	}
	leftOut, err := o.switchAll(cmd, node, c, named)
	if err == nil && leftOut > 0 {
		return &cli.Hinted{Err: fmt.Errorf("skipped %d of %s", leftOut, plain.Count(len(named), "machine")), Hint: "run the command separately for each skipped machine"}
	}
	return err
}

// switchAll returns the number of machines that it has left out.
func (o *powerOptions) switchAll(cmd *cobra.Command, node *cli.Node, c *client.Client, chosen []types.Machine) (leftOut int, err error) {
	all := chosen
	installs := map[string]*types.ApprovedInstall{}
	if o.starts() || o.question() != "" {
		if all, err = o.confirmSelected(cmd, c, chosen, installs); err != nil {
			return 0, err
		}
	} else if who, err := c.WhoAmI(cmd.Context()); err == nil && who.Emergency { // the node cannot tell that this is a selection
		return 0, &cli.ConflictError{Err: errors.New(types.OneMachineAtATime)}
	}
	return len(chosen) - len(all), powerEach(node, cmd, c, all, !o.noWait, o.isAnswered, func(id string) error {
		_, err := c.Power(cmd.Context(), id, o.requestFor(installs[id]))
		return err
	})
}

// confirmSelected returns the machines that are not left out, and notes the installs that it has shown.
func (o *powerOptions) confirmSelected(cmd *cobra.Command, c *client.Client, matched []types.Machine, installs map[string]*types.ApprovedInstall) ([]types.Machine, error) {
	action := types.MachinesAction{Action: "power_" + o.request.Action, Hard: o.request.Hard, Netboot: o.request.Netboot}
	for _, m := range matched {
		action.Machines = append(action.Machines, m.ID)
	}
	plan, err := c.PlanAction(cmd.Context(), action)
	if err != nil {
		return nil, err
	}
	leftOut := map[string]bool{}
	for _, outcome := range plan.Machines {
		leftOut[outcome.MachineID] = outcome.LeftOut != ""
		if outcome.Effect != nil && outcome.Effect.Install != nil {
			installs[outcome.MachineID] = outcome.Effect.Install
		}
	}
	all := slices.DeleteFunc(slices.Clone(matched), func(m types.Machine) bool { return leftOut[m.ID] })
	if o.question() != "" && len(all) > 0 {
		err = cli.MachineTable(cmd.ErrOrStderr(), all)
	}
	if err == nil {
		err = cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { confirm.ShowEffects(w, plan.Machines, o.request.CancelInstall) })
	}
	if err == nil && len(installs) > 0 && !o.request.CancelInstall {
		installsAny := slices.ContainsFunc(slices.Collect(maps.Values(installs)), func(i *types.ApprovedInstall) bool { return i.Erase == "" })
		o.request.CancelInstall, err = confirm.AskAboutInstalls(cmd, !installsAny)
	}
	if err != nil || o.question() == "" || needsNoQuestion(cmd, all...) {
		return all, err
	}
	if given, _ := cmd.Flags().GetInt("confirm"); given == len(matched) {
		return all, nil // it covers them, and is what releases have asked for
	}
	return all, confirm.ConfirmCount(cmd, len(all), fmt.Sprintf(o.question(), plain.Count(len(all), "machine")))
}

// powerEach starts a request for every machine, and then prints how each has ended. One machine's
// refusal does not stop the others.
func powerEach(n *cli.Node, cmd *cobra.Command, c *client.Client, all []types.Machine, wait bool, isAnswered func(types.Power) bool, start func(id string) error) (err error) {
	results, err := startEach(all, start)
	if err == nil && wait {
		err = awaitEach(cmd, c, results, isAnswered)
	}
	if err != nil {
		return err
	}
	failures := slices.DeleteFunc(slices.Clone(results), func(r powerResult) bool { return r.err() == nil })
	err = n.Print(cmd.OutOrStdout(), results, func(w io.Writer) {
		for _, r := range results {
			if r.err() == nil {
				cli.Row(w, r.Name, powerText(r.Power))
			}
		}
		for _, r := range failures {
			cli.Row(w, r.Name, cli.JoinWords("FAILED:", r.Problem+".", r.Hint))
		}
	})
	if err == nil && len(failures) > 0 {
		err = fmt.Errorf("failed for %d of %s", len(failures), plain.Count(len(all), "machine"))
	}
	return err
}

// startEach goes in order, so that after an error that is not one machine's refusal, it is clear which were switched.
func startEach(all []types.Machine, start func(id string) error) ([]powerResult, error) {
	refusals := []int{http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusPreconditionFailed, http.StatusUnprocessableEntity}
	results := make([]powerResult, len(all))
	for i, m := range all {
		results[i] = powerResult{m.ID, m.Name, types.Power{Driver: m.Power.Driver, State: m.Power.State}}
		err := start(m.ID)
		switch {
		case err == nil:
			results[i].Doing = "requested"
		case slices.Contains(refusals, client.StatusOf(err)):
			results[i].Problem = err.Error()
		default:
			return nil, fmt.Errorf("stopped at %s, after %d of %s: %w", m.Name, i, plain.Count(len(all), "machine"), err)
		}
	}
	return results, nil
}

// awaitEach polls only the last machine, which usually finishes last, and then reads all the others at once.
func awaitEach(cmd *cobra.Command, c *client.Client, results []powerResult, isAnswered func(types.Power) bool) error {
	var pending []string
	places := map[string]int{}
	for i, r := range results {
		places[r.MachineID] = i
		if r.Doing != "" {
			pending = append(pending, r.MachineID)
		}
	}
	for len(pending) > 0 {
		last, err := awaitPowerUntil(cmd, c, pending[len(pending)-1], isAnswered)
		if err != nil {
			return err
		}
		results[places[last.MachineID]] = last
		others, err := cli.NamedMachines(cmd.Context(), c, pending[:len(pending)-1])
		if err != nil {
			return err
		}
		for _, m := range others {
			results[places[m.ID]] = powerResult{m.ID, m.Name, m.Power}
		}
		pending = cli.MachineIDsOf(slices.DeleteFunc(others, func(m types.Machine) bool { return isAnswered(m.Power) }))
	}
	return nil
}

// awaitPower waits until a machine's request is over, and shows its steps on a terminal.
func awaitPower(cmd *cobra.Command, c *client.Client, id string) (powerResult, error) {
	return awaitPowerUntil(cmd, c, id, isIdle)
}

func isIdle(p types.Power) bool { return p.Doing == "" }

func awaitPowerUntil(cmd *cobra.Command, c *client.Client, id string, isAnswered func(types.Power) bool) (powerResult, error) {
	for step := ""; ; {
		m, err := c.Machine(cmd.Context(), id)
		if err != nil || isAnswered(m.Power) {
			return powerResult{m.ID, m.Name, m.Power}, err
		}
		if m.Power.Doing != step && cli.IsTerminal(cmd.ErrOrStderr()) {
			step = m.Power.Doing
			cli.Row(cmd.ErrOrStderr(), m.Name+": "+step)
		}
		select {
		case <-cmd.Context().Done():
			return powerResult{}, cmd.Context().Err()
		case <-time.After(installcmd.PowerPoll):
		}
	}
}

// err is why the request failed, or nil if it has not.
func (r powerResult) err() error {
	if r.Problem == "" || r.Doing != "" {
		return nil
	}
	err := errors.New(strings.Map(cli.Harmless, r.Name+": "+r.Problem))
	if r.Hint == "" {
		return err
	}
	return &cli.Hinted{Err: err, Hint: r.Hint}
}

func powerText(p types.Power) string {
	text := p.State
	if p.Light {
		text += ", identify light on"
	}
	if p.Doing != "" {
		text += "; " + p.Doing
	}
	return text
}

// ShowPower has nothing to say about a machine that is switched by hand.
func ShowPower(w io.Writer, p types.Power) {
	by := bmc.NameOf(p.Driver)
	if p.Driver == "bmc" {
		by = "no response from the BMC yet"
	}
	if by != "" {
		cli.Row(w, "power", powerText(p)+" ("+by+")")
	}
}

// IdentityText says which machine the BMC describes, and whether that is known to be the right one.
func IdentityText(p types.Power) string {
	if !p.Unverified {
		return p.Identity
	}
	return "not verified: cannot confirm that the server it controls (" + p.Identity + ") is this machine"
}

func ShowPowerProblem(w io.Writer, p types.Power) {
	cli.OptionalRows(w, "POWER PROBLEM", p.Problem)
	cli.OptionalRows(w, "next step", p.Hint)
	if p.FailedAction != "" {
		cli.Row(w, "NOT CARRIED OUT", "power "+p.FailedAction+"; repeat it, or dismiss it with lpmos machine resolve MACHINE power")
	}
}

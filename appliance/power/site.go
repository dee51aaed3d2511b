package power

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// The leader runs every driver itself, and dials through the nodes that package relay chooses.

// kindDisconnected is the problem of a BMC whose site has no node that can be asked.
const kindDisconnected bmc.Kind = fleet.ProblemDisconnected

// siteAddr is an address that may exist at several sites. See Topology.SiteKey.
type siteAddr struct {
	site string
	at   netip.AddrPort
}

// attempt is one step of a plan, with the connection to its nodes.
type attempt struct {
	step   relay.Step
	path   *relay.Path // nil before the first
	site   string
	silent []string // the names of the nodes that have found the BMC silent
}

// nodeFailure returns nil unless none of the nodes could be asked.
func (a attempt) nodeFailure() *relay.NodeError {
	if a.path == nil {
		return nil
	}
	return a.path.Failure()
}

// IsLocal reports whether a machine and its BMC are at this node's site. It needs no quorum.
func (c *Controller) IsLocal(m *fleet.Machine) bool {
	addr, _ := netip.ParseAddr(c.HostOf(m.BMC)) // invalid for a host name and for Wake-on-LAN
	return c.Relay.Topology().MayDialHere(m, addr)
}

// withRoute returns the machine with the route that this job has found, which the log may lack.
func (j *job) withRoute() *fleet.Machine {
	if j.route == nil {
		return j.m
	}
	m := *j.m
	m.Power.Route = j.route
	return &m
}

// tryNodes calls logIn for each step of the plan, until the machine's BMC has answered. logIn must switch nothing.
func (j *job) tryNodes(ctx context.Context, t bmc.Target, logIn func(bmc.Target) error) error {
	topology := j.Relay.Topology()
	plan, err := topology.Choose(j.withRoute(), t.Addr)
	if err != nil {
		return errNoSite(err)
	}
	var reported attempt
	var failure error
	var silent []string
	steps := plan.Steps
	if j.needsSecondNode() && len(steps[0].Nodes) > 1 && !steps[0].NeedsProof {
		steps = append(steps, steps[0]) // without the nodes that have found the BMC silent by then
	}
	for _, step := range steps {
		step.Nodes = slices.DeleteFunc(slices.Clone(step.Nodes), func(n *relay.Node) bool { return slices.Contains(silent, n.Name) })
		if len(step.Nodes) == 0 || (step.OnlyIfDown && len(silent) > 0) || j.substituteHasRefused(step) {
			continue
		}
		j.via = attempt{step: step, path: j.Relay.Path(relay.ForBMC, step.Nodes...), site: topology.SiteKey(t.Addr, step.Nodes[0])}
		err := j.tryStep(ctx, t, logIn)
		if err == nil {
			j.keepRoute(topology, t.Addr)
			return nil
		}
		isSilence := bmc.KindOf(err) == bmc.KindUnreachable && j.driver == nil
		if ctx.Err() != nil || (!isSilence && !step.NeedsProof) {
			return err
		}
		j.disconnect()
		if j.via.nodeFailure() == nil {
			silent = append(silent, j.via.path.Node().Name)
		}
		if failure == nil || j.saysMore(reported, failure, err) {
			reported = j.via
			failure = err
		}
		if bmc.KindOf(err) == bmc.KindPassword && bmc.KindOf(failure) != bmc.KindPassword {
			j.refusedSubstitutes.Store(j.m.ID, j.m.Power.Seq)
		}
	}
	if failure == nil {
		return &bmc.Error{Kind: fleet.ProblemSetup, Text: "no node is allowed to contact the BMC", Hint: "Set the machine's region."}
	}
	j.via = reported
	j.via.silent = silent
	return failure
}

// needsSecondNode reports whether silence would make a problem of a BMC that has been answering. Only the path from
// one node may be broken.
func (j *job) needsSecondNode() bool {
	p := j.m.Power
	return p.Request == nil && p.State != "" && j.method().Sessions
}

// tryStep logs in again if the first nodes have used up the driver's time without answering.
func (j *job) tryStep(ctx context.Context, t bmc.Target, logIn func(bmc.Target) error) error {
	t.Dial = j.via.path.Dial
	try := func() error {
		err := logIn(t)
		if bmc.KindOf(err) == bmc.KindUnreachable && !j.method().Sessions {
			j.disconnect() // a webhook has no login, so its open driver does not show that anything has answered
		}
		return err
	}
	err := try()
	for range j.via.step.Nodes[1:] {
		if err == nil || ctx.Err() != nil || j.driver != nil || !j.via.path.HasUntried() {
			break
		}
		err = try()
	}
	return err
}

// saysMore reports whether the current step's error explains a failure better than an earlier step's. If the
// BMC's own site is disconnected, whatever answers elsewhere is beside the point.
func (j *job) saysMore(earlier attempt, earlierErr, err error) bool {
	if down := earlier.nodeFailure(); down != nil {
		return false
	}
	return bmc.KindOf(earlierErr) == bmc.KindUnreachable && bmc.KindOf(err) != bmc.KindUnreachable
}

// substituteHasRefused stands until the next request, since that refusal is not recorded as the machine's problem.
func (j *job) substituteHasRefused(step relay.Step) bool {
	seq, found := j.refusedSubstitutes.Load(j.m.ID)
	return step.NeedsProof && found && seq == j.m.Power.Seq
}

// checkProof refuses a device that may be another site's, unless it shows that it is the machine's BMC.
func (j *job) checkProof(seen fleet.BMCIdentity, verdict fleet.Verdict) error {
	step := j.via.step
	// An admin's trust in a BMC without ids was given for the site at which it answered then.
	proven := verdict.Match == fleet.MatchVerified && (seen.HasIDs() || !step.OnlyIfDown)
	if !step.NeedsProof || proven {
		return nil
	}
	node := j.via.path.Node()
	return &bmc.Error{
		Kind: fleet.ProblemIdentity,
		Text: "a BMC responded to node " + node.Name + " in region " + node.Region +
			", but it could not be matched to this machine and may belong to another site (" + seen.String() + ")",
		Hint: "Give each site its own region, and set the machine's region: lpmos machine set " + j.m.Name +
			" --region REGION. If this is the correct BMC, accept its identity with --trust.",
		Pin: j.seen.Key(),
	}
}

func (j *job) keepRoute(topology *relay.Topology, addr netip.Addr) {
	route := topology.RouteVia(j.withRoute(), addr, j.via.step, j.via.path.Node())
	if route != nil {
		j.route = route
	}
}

// newRoute returns the route if the log lacks it.
func (j *job) newRoute() *fleet.BMCRoute {
	stored := j.m.Power.Route
	if j.route == nil || (stored != nil && *stored == *j.route) {
		return nil
	}
	return j.route
}

// nameNode makes a driver's error for silence say which node has tried, or that no node could be asked.
func (j *job) nameNode(err error) error {
	e, ok := errors.AsType[*bmc.Error](err)
	if !ok || e.Kind != bmc.KindUnreachable || j.via.path == nil {
		return err
	}
	if failure := j.via.nodeFailure(); failure != nil {
		return errDisconnected(failure)
	}
	if len(j.Relay.Topology().Nodes) == 1 {
		return err
	}
	named := *e
	if len(j.via.silent) > 1 {
		named.Text += " (tried from nodes " + strings.Join(j.via.silent, ", ") + ")"
	} else {
		named.Text += " (tried from node " + j.via.path.Node().Name + ")"
	}
	return &named
}

func errDisconnected(failure *relay.NodeError) error {
	return &bmc.Error{Kind: kindDisconnected, Text: failure.Error(), Hint: failure.Hint()}
}

func errNoSite(err error) error {
	refusal, ok := errors.AsType[*relay.SiteError](err)
	if !ok {
		return err
	}
	return &bmc.Error{Kind: fleet.ProblemSetup, Text: refusal.Text, Hint: refusal.Hint}
}

// resolveAtSite returns no addresses if this node is at the machine's site itself.
func (j *job) resolveAtSite(ctx context.Context) []netip.Addr {
	plan, err := j.Relay.Topology().Choose(j.withRoute(), netip.Addr{})
	if err != nil {
		return nil
	}
	j.via = attempt{path: j.Relay.Path(relay.ForBMC, plan.Steps[0].Nodes...)}
	if j.via.path.IsLocal() {
		return nil
	}
	addrs, _ := j.via.path.Lookup(ctx, j.m.ID) // the path keeps the failure
	return addrs
}

// isAtAnotherSite reports whether a machine with this job's BMC address has another BMC all the same.
func (j *job) isAtAnotherSite(other *fleet.Machine) bool {
	return j.via.path != nil && j.Relay.Topology().IsOtherDevice(other, j.addr, j.via.path.Node())
}

// searchRoute returns from where a BMC that has left an address is looked for: only from where it has answered.
func (c *Controller) searchRoute(m *fleet.Machine, left netip.Addr) (via attempt, ok bool) {
	topology := c.Relay.Topology()
	plan, err := topology.Choose(m, left)
	if err != nil {
		return attempt{}, false
	}
	step := plan.Steps[0]
	if m.Power.Route == nil && !plan.Duplicate { // so it has answered the leader
		step = relay.Step{Nodes: []*relay.Node{topology.Own()}}
	}
	via = attempt{step: step, path: c.Relay.Path(relay.ForBMC, step.Nodes...), site: topology.SiteKey(left, step.Nodes[0])}
	return via, !step.NeedsProof && step.Nodes[0].Reachable
}

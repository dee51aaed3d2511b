package types

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/roster"
)

// The values of Health.Status. Changes can be made in the first two only.
const (
	HealthOK         = "ok"
	HealthDegraded   = "degraded"
	HealthNoLeader   = "no_leader"
	HealthNoMajority = "no_majority"
	HealthRemoved    = "removed"
)

// Health is the status of a node and of its cluster as it sees it.
type Health struct {
	Status        string    `json:"status" doc:"ok or degraded. If the node cannot accept changes: no_leader, no_majority or removed"`
	Problems      []string  `json:"problems,omitempty" doc:"Reasons the status is not ok, with suggested fixes"`
	Node          string    `json:"node"`
	Region        string    `json:"region"`
	Version       string    `json:"version"`
	Leader        string    `json:"leader" doc:"ID of the leader; empty while there is none"`
	Index         uint64    `json:"index"`
	UptimeSeconds int64     `json:"uptime_seconds"`
	Time          time.Time `json:"time"`
}

// Assessment is the verdict on a cluster's health.
type Assessment struct {
	Status   string
	Problems []string // of the nodes, with what to do; network alarms are in ClusterView.Alarms
	NodeIDs  []string // the node that each of Problems is about
	Causes   []string // tell apart the problems of one node, and stay the same while their texts change
	// Public is what anybody may read. It never quotes a node, whose words can hold addresses and paths.
	Public []string
}

// Ready reports whether changes can be made.
func (a Assessment) Ready() bool { return a.Status == HealthOK || a.Status == HealthDegraded }

func (a *Assessment) add(nodeID, cause, problem, public string) {
	a.Causes = append(a.Causes, cause)
	a.NodeIDs = append(a.NodeIDs, nodeID)
	a.Problems, a.Public = append(a.Problems, problem), append(a.Public, public)
}

// Assess determines the cluster's health for the dashboard, the API, /readyz, lpmos status and lpmos doctor. A node
// without a cluster has a nil view, which is healthy.
func (v *ClusterView) Assess() Assessment {
	a := Assessment{Status: HealthOK}
	if v == nil {
		return a
	}
	stuck := func(status, why string) {
		a.Status = status
		a.add(v.Node, status, cmp.Or(v.Problem, why), why)
	}
	switch {
	case v.Removed:
		stuck(HealthRemoved, "This node was removed from the cluster.")
		return a // the others no longer answer it, which says nothing about them
	case !v.Quorum && len(v.Members) > 0 && v.spareVoters(isReachable) < 0:
		stuck(HealthNoMajority, "This site is disconnected (no quorum). Check the WAN link first, then that the other "+
			"nodes are running. "+roster.StillWorks)
	case !v.Quorum:
		stuck(HealthNoLeader, "The cluster has no leader and cannot accept changes.")
	case v.Problem != "" && v.Split:
		a.add(v.Node, "split brain", v.Problem, needsAttention("This node"))
	case v.Problem != "":
		a.add(v.Node, causeReported, v.Problem, needsAttention("This node"))
	}
	for _, m := range v.Members {
		switch {
		case !m.Reachable:
			a.add(m.ID, "unreachable", unreachableSince(m)+v.unreachableAdvice(m), unreachableSince(m))
		case m.ID == v.Node && m.Lagging && v.Problem != "":
			a.Public = append(a.Public, "This node is lagging.")
		case m.ID == v.Node && m.Problem != "" && v.Problem != "": // already listed
		case m.Lagging:
			a.add(m.ID, causeOfWarnings(m), warningsOf(m), "Node "+m.Name+" is lagging.")
		case len(m.Warnings) > 0:
			a.add(m.ID, causeOfWarnings(m), warningsOf(m), needsAttention("Node "+m.Name))
		}
	}
	a.Public = append(a.Public, v.publicAlarms()...)
	if a.Ready() && len(a.Problems)+len(v.Alarms) > 0 {
		a.Status = HealthDegraded
	}
	return a
}

// publicAlarms names the kinds of alarm without their details.
func (v *ClusterView) publicAlarms() (lines []string) {
	hasNetworkAlarm := false
	for _, s := range v.Services {
		if s.State == service.OK {
			continue
		}
		if service.IsNetwork(s.Service) {
			hasNetworkAlarm = true
			continue
		}
		if line := needsAttention("Service " + s.Service); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	if hasNetworkAlarm {
		lines = append(lines, needsAttention("A network"))
	}
	for _, m := range v.Members {
		if m.ID != v.Node && len(AlarmsOf(m)) > 0 {
			lines = append(lines, needsAttention("A service of node "+m.Name))
		}
	}
	return lines
}

// AlarmsOf returns the alarms that a node has reported.
func AlarmsOf(m Member) []roster.NodeProblem {
	isOther := func(p roster.NodeProblem) bool { return p.Kind != string(ProblemAlarm) }
	return slices.DeleteFunc(slices.Clone(m.Described.Problems), isOther)
}

func isReachable(m roster.Member) bool { return m.Reachable }

// spareVoters is how many more voters count than a quorum needs.
func (v *ClusterView) spareVoters(counts func(roster.Member) bool) int {
	voters, up := 0, 0
	for _, m := range v.Members {
		if m.Voter {
			voters++
			if counts(m.Member) {
				up++
			}
		}
	}
	return up - (voters/2 + 1)
}

func needsAttention(what string) string { return what + " needs attention; see lpmos status." }

func unreachableSince(m Member) string {
	since := "this node started"
	if !m.SeenAt.IsZero() {
		since = m.SeenAt.UTC().Format("2006-01-02 15:04 MST")
	}
	return fmt.Sprintf("Node %s has been unreachable since %s.", m.Name, since)
}

// unreachableAdvice returns the sentences that follow unreachableSince.
func (v *ClusterView) unreachableAdvice(m Member) (advice string) {
	if m.Problem != "" {
		advice = " Last known problem: " + m.Problem + "."
	}
	if !v.Quorum { // no node can be removed now
		return advice
	}
	if m.Voter && v.spareVoters(roster.Member.InSync) <= 0 {
		advice += " The cluster cannot tolerate the loss of another voter."
	}
	return advice + fmt.Sprintf(" Check that the node is running and its WAN link is up. If it is permanently offline, run lpmos node remove %s.", m.Name)
}

// causeReported is a problem that a node describes in its own words, such as a full disk.
const causeReported = "reported"

func causeOfWarnings(m Member) string {
	var causes []string
	if m.Problem != "" {
		causes = append(causes, cmp.Or(m.Cause, causeReported))
	}
	if math.Abs(m.ClockOff) > ClockWarning {
		causes = append(causes, "clock")
	}
	return strings.Join(causes, ", ")
}

func warningsOf(m Member) string {
	text := "Node " + m.Name + ": " + strings.Join(m.Warnings, "; ") + "."
	if math.Abs(m.ClockOff) > ClockWarning {
		text += " Check timedatectl on that node and on this node."
	}
	return text
}

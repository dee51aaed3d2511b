package api

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// maxNodeAlarms keeps the status that nodes exchange small, even if thousands of relayed networks fail.
const maxNodeAlarms = 50

// LocalProblems returns the problems that only this node can observe. The other nodes list them too.
func (s *Server) LocalProblems() (problems []roster.NodeProblem) {
	for _, h := range serviceReports(s.cfg) {
		if h.State != service.OK && len(problems) < maxNodeAlarms {
			problems = append(problems, roster.NodeProblem{Kind: string(types.ProblemAlarm), Service: h.Service, Subject: h.Subject,
				State: h.State, Cause: h.Cause, Text: h.Problem, Fix: h.Fix})
		}
	}
	if text := s.scheduleProblem(); text != "" {
		problems = append(problems, roster.NodeProblem{Kind: string(types.ProblemBackup), Text: text})
	}
	if count := len(s.unregisteredImages()); count > 0 {
		problems = append(problems, roster.NodeProblem{Kind: string(types.ProblemUnregistered),
			Text: plain.Count(count, "image") + " to register or delete", Fix: "run lpmos image unregistered on that node"})
	}
	return problems
}

// countNodeProblems adds the cluster's health, and what each node reports about itself.
func (s *Server) countNodeProblems(stats *types.Stats) {
	addReported(stats, s.cfg.Cluster.ID(), s.cfg.Name, s.LocalProblems())
	if s.cfg.Membership == nil {
		return
	}
	cluster := viewCluster(s.cfg.Membership.Status())
	names := map[string]string{cluster.Node: s.cfg.Name}
	for _, m := range cluster.Members {
		if m.ID != cluster.Node {
			names[m.ID] = m.Name
			addReported(stats, m.ID, m.Name, m.Described.Problems)
		}
	}
	health := cluster.Assess()
	for i, id := range health.NodeIDs {
		view.AddProblem(stats, types.ProblemNode, func() types.ProblemExample {
			return types.ProblemExample{Name: names[id], NodeID: id, Text: health.Problems[i], Key: health.Causes[i]}
		})
	}
}

func addReported(stats *types.Stats, nodeID, name string, problems []roster.NodeProblem) {
	seen := map[string]int{} // problems with the same source are numbered, and webhooks store these keys
	for _, p := range problems {
		source := p.Kind + " " + p.Service + " " + p.Subject
		if p.State != "" {
			source += " " + p.State + " " + p.Cause
		}
		seen[source]++
		view.AddProblem(stats, types.ProblemKind(p.Kind), func() types.ProblemExample {
			return types.ProblemExample{Name: name, NodeID: nodeID, Text: p.Text, Fix: p.Fix, Key: fmt.Sprint(source, " ", seen[source])}
		})
	}
}

// alarmLines returns the alarms of all nodes. An alarm that several nodes raise, such as overlapping subnets, is one line.
func alarmLines(cluster *types.ClusterView) (lines []string) {
	for _, s := range cluster.Services {
		if s.State != service.OK {
			lines = append(lines, withFix(s.Problem, s.Fix))
		}
	}
	own := len(lines)
	peers := map[string][]string{} // by line
	for _, line := range lines {
		peers[line] = nil
	}
	for _, m := range cluster.Members {
		if m.ID == cluster.Node {
			continue
		}
		for _, p := range types.AlarmsOf(m) {
			line := withFix(p.Text, p.Fix)
			if _, isListed := peers[line]; !isListed {
				lines = append(lines, line)
			}
			peers[line] = append(peers[line], m.Name)
		}
	}
	for i, line := range lines {
		names := strings.Join(peers[line], ", ")
		if i >= own {
			lines[i] = "on " + names + ": " + line
		} else if names != "" {
			lines[i] = "on this node and " + names + ": " + line
		}
	}
	return lines
}

func withFix(problem, fix string) string {
	if fix == "" {
		return problem
	}
	return problem + ". Fix: " + fix
}

package api

import (
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const trustCertificates = "trust_certificates"

// pinOwners has the machines for which each fingerprint is pinned.
type pinOwners map[string][]*fleet.Machine

// pinOwners looks at the whole fleet, since a BMC may have swapped with one outside the selection. It is
// taken once for a request, so that trusting one certificate does not bear on the next.
func (s *Server) pinOwners() pinOwners {
	owners := pinOwners{}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			if pin := m.Power.Pin; pin != "" {
				owners[pin] = append(owners[pin], m)
			}
		}
	})
	return owners
}

// swappedWith returns the machine whose BMC seems to answer at the address of m's, or nil. Where BMCs
// share a certificate, as some vendors ship them, it says nothing about which of them answers.
func (owners pinOwners) swappedWith(m *fleet.Machine, seen string) *fleet.Machine {
	if len(owners[m.Power.Pin]) > 1 {
		return nil
	}
	for _, other := range owners[seen] {
		if other.ID != m.ID {
			return other
		}
	}
	return nil
}

// trustStep works out trust_certificates for one machine.
func trustStep(a types.MachinesAction, m *fleet.Machine, owners pinOwners) step {
	shown, wasShown := a.Certificates[m.ID]
	changedSince := step{refusal: types.NewProblem(http.StatusConflict, "the BMC address or certificate for machine "+m.Name+" changed since you confirmed it; review it again")}
	switch {
	case m.Power.Problem.Is(fleet.ProblemIdentity):
		return step{leftOut: "the BMC may belong to another machine; check it individually with lpmos machine bmc " + m.Name}
	case !m.HasNewCertificate() && wasShown && m.Power.Pin != shown.SeenPin:
		return changedSince
	case !m.HasNewCertificate():
		return step{}
	}
	change := types.CertificateChange{Address: m.BMC, Pin: m.Power.Pin, SeenPin: m.Power.Problem.Seen}
	if other := owners.swappedWith(m, change.SeenPin); other != nil {
		return step{leftOut: "the BMC presents the certificate trusted for " + other.Name + ", so the BMCs may have swapped IP addresses; check with lpmos machine bmc " + m.Name}
	}
	switch {
	case wasShown && shown != change:
		return changedSince
	case !wasShown && !a.DryRun:
		return step{leftOut: "the BMC certificate was not included in the preview"}
	}
	return step{command: fleet.PutBMC{MachineID: m.ID, Pin: &change.SeenPin}, certificate: &change}
}

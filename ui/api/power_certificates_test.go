package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

// pinOf makes a fingerprint of a digit.
func pinOf(digit byte) string { return strings.Repeat(string(digit), 64) }

// hearBMC notes what the leader has heard from the BMC of a machine.
func (r batchRack) hearBMC(id string, note fleet.NotePower) {
	r.node.Cluster.View(func(st *fleet.State) {
		p := st.Machine(id).Power
		note.MachineID, note.Seq, note.Term = id, p.Seq, st.Leader().Term
		if p.Request != nil {
			note.Step = fleet.PowerDone
		}
	})
	r.propose(note)
}

func (r batchRack) hearProblem(id, kind string, seen byte) {
	r.hearBMC(id, fleet.NotePower{Problem: &fleet.PowerProblem{Kind: kind, Text: kind, Seen: pinOf(seen)}})
}

// certificateRack has one machine per digit of pinned. Its BMC shows the same place of seen.
func certificateRack(t *testing.T, pinned, seen string) batchRack {
	r := newBatchRack(t, len(pinned)).as("ann", people.Admin)
	for i := range pinned {
		id := fmt.Sprint("m", i)
		r.propose(fleet.PutBMC{MachineID: id, Address: new(fmt.Sprint("10.0.9.", i+1)), Pin: new(pinOf(pinned[i]))})
		r.hearBMC(id, fleet.NotePower{})
		if seen[i] != pinned[i] {
			r.hearProblem(id, fleet.ProblemCertificate, seen[i])
		}
	}
	return r
}

// reviewCertificates returns the request that confirms a dry run, which has to contain the texts.
func (r batchRack) reviewCertificates(filter string, texts ...string) types.MachinesAction {
	r.Helper()
	a := types.MachinesAction{Action: "trust_certificates", Selection: types.Selection{Select: filter}, DryRun: true}
	var plan types.Outcomes
	if err := json.Unmarshal(r.ask("POST /machines/actions", a, 200, texts...), &plan); err != nil {
		r.Fatal(err)
	}
	a.DryRun, a.Certificates = false, map[string]types.CertificateChange{}
	for _, o := range plan.Machines {
		if o.Certificate != nil {
			a.Certificates[o.MachineID] = *o.Certificate
		}
	}
	return a
}

func (r batchRack) wantPins(want string) {
	r.Helper()
	got := ""
	r.node.Cluster.View(func(st *fleet.State) {
		for i := range want {
			got += st.Machine(fmt.Sprint("m", i)).Power.Pin[:1]
		}
	})
	if got != want {
		r.Errorf("the pins are %s, want %s", got, want)
	}
}

func TestWhichCertificatesASelectionTrusts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, pinned, seen, filter, want, says string }{
		{"new ones", "123", "a2c", "*", "a2c", `"address":"10.0.9.3"`},
		{"only the selected", "12", "ab", "serial=SER1", "1b", "!SER0"},
		{"a swap", "123", "21c", "*", "12c", "certificate trusted for ser1, so"},
		{"a swap with one that is not selected", "12", "22", "serial=SER0", "12", "swapped"},
		{"all get the same", "123", "aaa", "*", "aaa", "!left_out"},
		{"a shared one is replaced by another", "a11", "aaa", "*", "aaa", "!left_out"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := certificateRack(t, c.pinned, c.seen)
			confirmed := r.reviewCertificates(c.filter, c.says)
			r.wantPins(c.pinned)
			r.ask("POST /machines/actions", confirmed, 200)
			r.wantPins(c.want)
		})
	}
}

func TestOnlyTheCertificatesThatWereShownAreTrusted(t *testing.T) {
	r := certificateRack(t, "12345", "abc4e")
	confirmed := r.reviewCertificates("*")
	r.as("otto", people.Operator).ask("POST /machines/actions", types.MachinesAction{Action: confirmed.Action, Selection: confirmed.Selection, DryRun: true}, 403)
	r.hearProblem("m1", fleet.ProblemCertificate, 'f')
	r.hearProblem("m2", fleet.ProblemIdentity, 'c') // which reads like the fingerprint that was shown
	r.hearProblem("m3", fleet.ProblemCertificate, 'd')
	r.propose(fleet.PutBMC{MachineID: "m4", Address: new("10.0.9.99"), Pin: new(pinOf('5'))})
	r.hearProblem("m4", fleet.ProblemCertificate, 'e')
	r.ask("POST /machines/actions", confirmed, 200, "machine ser1 changed since", "check it individually", "not included in the preview", "machine ser4 changed since")
	r.wantPins("a2345")
	r.ask("GET /machines/m2", "", 200, `"kind":"identity"`, "!trust_certificates")
}

func TestASwapIsNotTrustedEvenIfItIsSent(t *testing.T) {
	r := certificateRack(t, "12", "21")
	a := r.reviewCertificates("*")
	a.Certificates["m0"] = types.CertificateChange{Address: "10.0.9.1", Pin: pinOf('1'), SeenPin: pinOf('2')}
	r.ask("POST /machines/actions", a, 200, "swapped")
	r.wantPins("12")
}

package discover

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// row is a line of the table. Its Action is empty while it is undecided.
type row struct {
	types.DiscoveredBMC
	place bmc.Place
	found fleet.FoundBMC
	visit *visit
}

func (r *row) note(format string, args ...any) {
	r.Note = strings.TrimPrefix(r.Note+"; "+fmt.Sprintf(format, args...), "; ")
}

func (r *row) leaveOut(format string, args ...any) {
	r.Action, r.Note = shared.BMCLeftOut, fmt.Sprintf(format, args...)
}

func (r *row) assign(action string, m *fleet.Machine) {
	r.Action, r.MachineID, r.Machine = action, m.ID, m.Name
}

// makeTable decides what becomes of each system, and puts what is to be stored into adopt.
// It changes st, which has to be a clone.
func makeTable(st *fleet.State, visits []*visit, adopt *fleet.AdoptBMCs, newID func() string, at site) (table []types.DiscoveredBMC) {
	var rows []*row
	for _, v := range visits {
		rows = append(rows, v.rows()...)
	}
	onRecord := recordsOf(st, at)
	for _, r := range rows {
		if r.Action == "" {
			r.match(st, onRecord)
		}
	}
	leaveOutRivals(rows)
	chooseIDs(rows)

	// The rule itself tries each row, so that what the table shows can be stored.
	for _, r := range rows {
		if r.Action == "" {
			r.declare(st, newID())
		}
		if r.Action == shared.BMCIsNew || r.Action == shared.BMCIsSet {
			r.found.Route = at.routeTo(st.Machine(r.MachineID), r.place)
			r.try(st, adopt)
		}
		r.noteSetup(r.visit)
		table = append(table, r.DiscoveredBMC)
	}
	return table
}

func (v *visit) rows() (rows []*row) {
	if v.err != nil {
		r := &row{DiscoveredBMC: types.DiscoveredBMC{Address: v.Address}, visit: v}
		r.leaveOut("%s", explain(v.err))
		return []*row{r}
	}
	for _, system := range v.survey.Systems {
		r, id := &row{place: v.place, visit: v}, system.Identity()
		r.place.System = system.Path
		reading := fleet.PowerReading{State: fleet.PowerOff, Protocol: system.Protocol, Pin: system.Pin, Critical: system.Health == "Critical"}
		if system.On {
			reading.State = fleet.PowerOn
		}
		r.DiscoveredBMC = types.DiscoveredBMC{Address: r.place.String(), Model: id.Model, Serial: id.Serial(), UUID: id.UUID, MACs: id.MACs, Power: reading.State}
		r.found = fleet.FoundBMC{Address: r.Address, Reading: reading, Identity: id, OwnAccount: v.ownAccount}
		if v.sealed != "" {
			r.found.User, r.found.Password = v.user, v.sealed
		}
		if v.survey.Incomplete {
			r.note("some of this BMC's systems could not be read")
		}
		if parsed, err := bmc.ParseAddress(r.Address); err != nil || parsed.System != system.Path {
			r.Address = v.Address
			r.leaveOut("the Redfish system path cannot be used in a BMC address")
		}
		rows = append(rows, r)
	}
	return rows
}

func explain(err error) string {
	e, ok := errors.AsType[*bmc.Error](err)
	switch {
	case !ok:
		return "the connection to the BMC failed"
	case e.Kind == bmc.KindCertificate:
		return "the BMC certificate changed after the scan, so the password was not sent"
	case bmc.NeedsNewPassword(err):
		return "the BMC requires a change of its initial password; run lpmos bmc discover with --new-password-file"
	case e.Kind == bmc.KindPassword:
		return e.Text + "; only one login was attempted"
	}
	return e.Text
}

// records finds machines by what is stored about their BMCs, where their own ids say nothing.
type records struct {
	byPlace    map[bmc.Place][]*fleet.Machine
	byIdentity map[string][]*fleet.Machine
}

func recordsOf(st *fleet.State, at site) records {
	all := records{map[bmc.Place][]*fleet.Machine{}, map[string][]*fleet.Machine{}}
	for _, m := range st.Machines() {
		if place, ok := bmc.PlaceOf(m); ok && at.mayHave(m, place) {
			all.byPlace[anyProtocol(place)] = append(all.byPlace[anyProtocol(place)], m)
		}
		if m.Power.CanBeFollowed() {
			key := m.Power.Identity.Key()
			all.byIdentity[key] = append(all.byIdentity[key], m)
		}
	}
	return all
}

// anyProtocol makes one key of both usual ports of a BMC.
func anyProtocol(p bmc.Place) bmc.Place {
	if p.Target().Port == 0 {
		return bmc.Place{At: netip.AddrPortFrom(p.At.Addr(), 0), System: p.System}
	}
	return p
}

// match looks for the row's machine among the known ones.
func (r *row) match(st *fleet.State, onRecord records) {
	id, here := r.found.Identity, onRecord.byPlace[anyProtocol(r.place)]
	for _, m := range slices.Concat(st.MachinesOfBMC(id), onRecord.byIdentity[id.Key()], here) {
		if st.WeighBMC(m, m.Power.CompleteIdentity(id)).Allows() {
			r.giveTo(m)
			return
		}
	}
	for _, m := range here { // the machine may already have been imported under an add-in NIC's MAC
		if verdict := st.WeighBMC(m, id); verdict.Match == fleet.MatchOtherCards {
			r.leaveOut("machine %s has this address, but %s; see lpmos machine bmc %[1]s", m.Name, verdict.Why)
		}
	}
}

// giveTo replaces no BMC that works, and no host name.
func (r *row) giveTo(m *fleet.Machine) {
	place, hasPlace := bmc.PlaceOf(m)
	isHere := hasPlace && place.At.Addr() == r.place.At.Addr()
	newPin := hasPlace && place.At == r.place.At && m.Power.Pin != "" && m.Power.Pin != r.found.Reading.Pin
	if m.HasBMC() && (!hasPlace || (hasWorkingBMC(m) && !newPin)) {
		r.assign(shared.BMCUnchanged, m)
		if !isHere {
			r.note("keeping the machine's current BMC address %s", m.BMC)
		}
		return
	}
	r.assign(shared.BMCIsSet, m)
	r.found.MachineID, r.found.Was = m.ID, m.BMC
	if m.BMC != "" && m.BMC != r.Address {
		r.note("replaces %s", m.BMC)
	}
	if m.Power.Pin != "" && m.Power.Pin != r.found.Reading.Pin {
		r.note("replaces the pinned certificate")
	}
}

// leaveOutRivals leaves out all rows that would be stored for one machine, since nothing says which is right.
func leaveOutRivals(rows []*row) {
	rivals := map[*row]*row{}
	for i, r := range rows {
		for _, other := range rows[:i] {
			if r.isRivalOf(other) {
				rivals[r], rivals[other] = other, r
			}
		}
	}
	for r, other := range rivals {
		r.leaveOut("the BMC at %s reports the same machine; exclude one of the two BMCs", other.Address)
	}
}

func (r *row) isRivalOf(other *row) bool {
	if r.Action == "" && other.Action == "" {
		return r.found.Identity.SameAs(other.found.Identity)
	}
	return r.Action == shared.BMCIsSet && other.Action == shared.BMCIsSet && r.MachineID == other.MachineID
}

// chooseIDs decides what new machines are declared with. The nodes of a chassis may share a serial, and
// the link between a host and its BMC may have the same MAC in all of them.
func chooseIDs(rows []*row) {
	macs, serials := map[string]int{}, map[string]int{}
	for _, r := range rows {
		serials[strings.ToLower(r.Serial)]++
		for _, mac := range r.MACs {
			macs[mac]++
		}
	}
	for _, r := range rows {
		if r.Action != "" {
			continue
		}
		r.found.NewMACs = slices.DeleteFunc(slices.Clone(r.MACs), func(mac string) bool { return macs[mac] > 1 })
		hasOwnSerial := r.Serial != "" && serials[strings.ToLower(r.Serial)] == 1
		if len(r.found.NewMACs) == 0 && !hasOwnSerial {
			r.leaveOut("the BMC reports no unique serial number or MAC address; netboot the machine once, then run discovery again")
		}
	}
}

func (r *row) declare(st *fleet.State, id string) {
	r.found.MachineID, r.found.NewName = id, st.NameFor(id, fleet.IDs{Serial: r.Serial, MACs: r.found.NewMACs})
	r.Action, r.MachineID, r.Machine = shared.BMCIsNew, id, r.found.NewName
	if others := st.MachinesBySerial(r.Serial); len(others) > 0 {
		r.note("machine %s has the same serial number, but its other identifiers differ", others[0].Name)
	}
}

func (r *row) try(st *fleet.State, adopt *fleet.AdoptBMCs) {
	_, err := st.AdoptBMC(*adopt, r.found, fleet.Command{At: time.Now()})
	if err == nil {
		adopt.BMCs = append(adopt.BMCs, r.found)
		return
	}
	r.MachineID, r.Machine = "", ""
	r.leaveOut("%v", err)
	if others := st.MachinesOfBMC(r.found.Identity); len(others) > 0 {
		if why := st.WeighBMC(others[0], r.found.Identity).Why; why != "" {
			r.leaveOut("some identifiers match machine %s, but %s", others[0].Name, why)
		}
	}
}

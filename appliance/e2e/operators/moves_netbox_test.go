package operators

import (
	"cmp"
	"fmt"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

const (
	timerImported    milestone = "a timer imported NetBox's devices"
	timerLeftOut     milestone = "a timer's import left out a risky device"
	timerDroppedTag  milestone = "a timer's import removed a deleted tag"
	timerMetHostname milestone = "a timer's import met an allocated machine"
)

// importFromNetBox is the manual's timer. Other people edit NetBox, so one device may have a wrong name or address.
func (m *mix) importFromNetBox() {
	tag := pick(m.world, []string{"blue", "green"})
	wrong := pick(m.world, m.hosts)
	before := map[*host]types.Machine{}
	hasAnswered := map[*host]bool{}
	var list hostlist.NetBoxList
	for i, h := range m.hosts {
		before[h] = h.record()
		m.leader().View(func(s *fleet.State) {
			hasAnswered[h] = cmp.Or(s.MachineByMAC(h.mac), fleet.NoMachine).Power.State != ""
		})
		device := hostlist.NetBoxDevice{ID: i, Name: h.name, Tags: []struct{ Name, Slug string }{{Name: tag}}}
		device.Status.Value = "planned"
		device.OutOfBandIP.Address = h.bmcAddress
		if v := before[h]; v.ID != "" && v.Pool == nil { // NetBox has been told of renames
			device.Name = v.Name
		}
		switch {
		case h != wrong:
		case m.chance(30):
			device.OutOfBandIP.Address = unusedBMCAddress
		case m.chance(30):
			device.Name = m.newID("renamed")
		case m.chance(50):
			device.PrimaryIP4.Address = fmt.Sprintf("10.8.0.%d/24", 11+m.random.IntN(len(m.hosts)))
		}
		if err := list.Add(device, []hostlist.NetBoxInterface{{Name: "eno1", Enabled: true, PrimaryMAC: h.mac}}); err != nil {
			m.fail("%v", err)
		}
	}
	var result types.HostImport
	if !m.lpmos(anna, string(list.Bytes()), "machine", "import", "-").received("POST /machines/import", &result) {
		return
	}
	m.count(timerImported)
	for i, row := range result.Rows {
		m.judgeTimerImport(row, before[m.hosts[i]], hasAnswered[m.hosts[i]], m.hosts[i], tag)
	}
}

// judgeTimerImport checks that an import without a confirmation has brought the labels up to date, and has replaced
// nothing that a machine depends on.
func (m *mix) judgeTimerImport(row types.HostRow, was types.Machine, hasAnswered bool, h *host, tag string) {
	is := h.record()
	otherTag := map[string]string{"blue": "green", "green": "blue"}[tag]
	isAllocated := was.Pool != nil && was.Pool.Allocation != nil
	switch {
	case was.ID == "":
		return
	case was.Address != "" && is.Address != was.Address:
		m.fail("a timer's import changed the address of %s from %s to %s", h.name, was.Address, is.Address)
	case is.Name != was.Name && (was.Name == h.name || isAllocated):
		m.fail("a timer's import renamed %s to %s", was.Name, is.Name)
	case is.BMC != was.BMC && hasAnswered:
		m.fail("a timer's import replaced the working BMC of %s", h.name)
	case is.Protected != was.Protected || is.Labels["rack"] != was.Labels["rack"]:
		m.fail("a timer's import changed what a person has set on %s", h.name)
	case row.Result == "refused" && len(row.Cautions) > 0:
		m.count(timerLeftOut)
	case row.Result == "refused":
	case is.Labels[tag] == "" || is.Labels[otherTag] != "":
		m.fail("%s has only the tag %s in NetBox, but the labels %v", h.name, tag, is.Labels)
	case was.Labels[otherTag] != "":
		m.count(timerDroppedTag)
	case isAllocated:
		m.count(timerMetHostname)
	}
}

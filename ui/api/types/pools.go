package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// PoolChange is the body of PUT /pools/{name}.
type PoolChange struct {
	Erase        wire.EraseMethod `json:"erase,omitempty" doc:"How machines are erased between holders: clear, which is the default, or purge"`
	LongestHours int              `json:"longest_hours,omitempty" minimum:"0" maximum:"87600" doc:"How far ahead the end of an allocation may lie; no limit if absent"`
	Machines     []string         `json:"machines" maxItems:"1000" doc:"IDs, names, MACs or serials of all its members"`
}

// MachinePool is a pool of machines as people and scripts see it.
type MachinePool struct {
	Name         string           `json:"name"`
	Erase        wire.EraseMethod `json:"erase"`
	LongestHours int              `json:"longest_hours,omitempty"`
	Machines     []PoolMachine    `json:"machines"`
}

// Count returns how many of its machines are in a state.
func (p MachinePool) Count(state MemberState) (n int) {
	for _, m := range p.Machines {
		if m.State == state {
			n++
		}
	}
	return n
}

// PoolList is the answer to GET /pools.
type PoolList struct {
	Pools []MachinePool `json:"pools"`
}

// PoolMachine is a member of a pool.
type PoolMachine struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	PoolMember
}

// PoolMember is a machine's place in its pool.
type PoolMember struct {
	Pool       string      `json:"pool"`
	State      MemberState `json:"state" enum:"free,held,returning,unavailable"`
	Problem    string      `json:"problem,omitempty" doc:"Why it is unavailable, or why its return does not go on"`
	Unapproved bool        `json:"unapproved,omitempty" doc:"An admin has yet to approve the disks that it has"`
	Listed     bool        `json:"only_listed,omitempty" doc:"It has never been approved, and is used like a machine outside pools"`
	Allocation *Allocation `json:"allocation,omitempty" doc:"Present while it is held, and while it returns from a holder"`

	PendingErase string `json:"pending_erase,omitempty" doc:"The erase that follows once it is unprotected, in service and approved"`
}

// MemberState sums up a PoolMember.
type MemberState string

// The states.
const (
	MemberFree        MemberState = "free"
	MemberHeld        MemberState = "held"
	MemberReturning   MemberState = "returning"
	MemberUnavailable MemberState = "unavailable"
)

// Held returns the allocation of a member that is held, or nil. m may be nil.
func (m *PoolMember) Held() *Allocation {
	if m == nil || m.State != MemberHeld {
		return nil
	}
	return m.Allocation
}

// Allocation says who holds a machine.
type Allocation struct {
	ID      string       `json:"id"`
	Holder  fleet.Holder `json:"holder"`
	Purpose string       `json:"purpose"`
	Since   time.Time    `json:"since"`
	Until   time.Time    `json:"until,omitzero" doc:"When it is erased, unless it is protected"`
	Ending  bool         `json:"ending,omitempty" doc:"The holder has been warned of that"`

	SuspendedUntil time.Time      `json:"suspended_until,omitzero" doc:"The expiry that a restore has suspended. It has no effect; extend sets a new one"`
	Creation       fleet.Creation `json:"creation,omitempty" enum:"provisional,complete" doc:"Whether its client has finished setting it up, if the client reports that"`
}

// AllocationEnd is the body of POST /machines/{id}/extend. Without either field, the end is as late as the pool allows.
type AllocationEnd struct {
	Until   time.Time `json:"until,omitzero" required:"false"`
	Seconds int       `json:"seconds,omitempty" minimum:"0" maximum:"315360000" doc:"From now, in place of until"`
}

// AllocationRequest is the body of POST /pools/{name}/allocate.
type AllocationRequest struct {
	Count   int    `json:"count" minimum:"1" maximum:"1000" doc:"How many machines the holder is to have under this key"`
	Select  string `json:"select,omitempty" maxLength:"2000" doc:"A filter, such as: memory>=256G"`
	Purpose string `json:"purpose" maxLength:"256"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"The group that holds them. Without it the caller does or, for an API token, the group of its name"`
	AllocationEnd
	Key      string             `json:"key,omitempty" maxLength:"512" doc:"Requests of one holder with the same key get the same machines. Without it, purpose and select are the key"`
	TakeOver bool               `json:"take_over,omitempty" doc:"Give a new id to the allocations that are there already. If a client has finished creating one, the response is 412"`
	Install  *AllocationInstall `json:"install,omitempty" doc:"Take only machines that this can be installed on, and install those that have never had a task of this holder"`

	Provisional bool `json:"provisional,omitempty" doc:"The allocation can be taken over until POST /machines/{id}/complete-allocation"`
}

// AllocationInstall is what allocated machines get.
type AllocationInstall struct {
	Preset   string         `json:"preset,omitempty"`
	Settings fleet.Settings `json:"settings,omitzero" required:"false"`
	Without  []string       `json:"without,omitempty" maxItems:"32" doc:"As in POST /batches"`
}

// Allocated is the answer to an AllocationRequest.
type Allocated struct {
	Machines []Machine `json:"machines"`
	Earlier  int       `json:"earlier,omitempty" doc:"How many of them the holder had already"`
	Batches  []string  `json:"batches,omitempty" doc:"The unfinished batches that install them"`
	Warnings []string  `json:"warnings,omitempty" doc:"Machines at a disconnected site, and the warnings of the install's review"`
	Problem  string    `json:"problem,omitempty" doc:"Why some are held but not being installed"`
}

// Reassignment is the body of POST /machines/{id}/reassign.
type Reassignment struct {
	User    string `json:"user,omitempty" maxLength:"256" doc:"The name of the user who gets the machine"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"In place of user: a group, or the name of an API token"`
	Purpose string `json:"purpose" maxLength:"256"`
	AllocationEnd
}

// MachineReturn is the body of POST /machines/{id}/return.
type MachineReturn struct {
	AllocationID string `json:"allocation_id,omitempty" maxLength:"64" doc:"The allocation that is meant. If the machine has another by now, the answer is 412"`
}

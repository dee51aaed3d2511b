package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// PoolChange is the body of PUT /pools/{name}.
type PoolChange struct {
	Erase        wire.EraseMethod `json:"erase,omitempty" doc:"Erase method used between allocations: clear (default) or purge"`
	LongestHours int              `json:"longest_hours,omitempty" minimum:"0" maximum:"87600" doc:"Maximum time until an allocation expires, in hours. Unlimited if omitted"`
	Machines     []string         `json:"machines" maxItems:"1000" doc:"IDs, names, MACs or serials of all machines in the pool"`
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
	Problem    string      `json:"problem,omitempty" doc:"Why the machine is unavailable, or why its return is blocked"`
	Unapproved bool        `json:"unapproved,omitempty" doc:"Whether the machine's disks still need admin approval"`
	Listed     bool        `json:"only_listed,omitempty" doc:"Whether the machine was never approved for the pool and is treated as a non-pool machine"`
	Allocation *Allocation `json:"allocation,omitempty" doc:"Present while the machine is allocated or being returned"`

	PendingErase string `json:"pending_erase,omitempty" doc:"Description of the erase that will run once the machine is unprotected, in service and approved"`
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
	Until   time.Time    `json:"until,omitzero" doc:"When the allocation expires. The machine is then erased unless it is protected"`
	Ending  bool         `json:"ending,omitempty" doc:"Whether the expiry warning was sent to the holder"`

	SuspendedUntil time.Time      `json:"suspended_until,omitzero" doc:"Original expiry, suspended by a cluster restore and no longer enforced. Use extend to set a new expiry"`
	Creation       fleet.Creation `json:"creation,omitempty" enum:"provisional,complete" doc:"Whether the client finished setting up the allocation, if the client reports this"`
}

// AllocationEnd is the body of POST /machines/{id}/extend. Without either field, the end is as late as the pool allows.
type AllocationEnd struct {
	Until   time.Time `json:"until,omitzero" required:"false"`
	Seconds int       `json:"seconds,omitempty" minimum:"0" maximum:"315360000" doc:"Seconds from now until expiry. Alternative to until"`
}

// AllocationRequest is the body of POST /pools/{name}/allocate.
type AllocationRequest struct {
	Count   int    `json:"count" minimum:"1" maximum:"1000" doc:"Total number of machines to allocate to the holder under this key"`
	Select  string `json:"select,omitempty" maxLength:"2000" doc:"Machine filter, such as memory>=256G"`
	Purpose string `json:"purpose" maxLength:"256"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"Group to allocate the machines to. Defaults to the caller or, for an API token, the group with the token's name"`
	AllocationEnd
	Key      string             `json:"key,omitempty" maxLength:"512" doc:"Idempotency key. Requests with the same holder and key return the same machines. Defaults to purpose and select combined"`
	TakeOver bool               `json:"take_over,omitempty" doc:"Take over existing allocations and assign them a new ID. Returns 412 if a client already marked one as complete"`
	Install  *AllocationInstall `json:"install,omitempty" doc:"Install settings. Only compatible machines are allocated, and they are installed unless this holder already created a task for them"`

	Provisional bool `json:"provisional,omitempty" doc:"Allow the allocation to be taken over until POST /machines/{id}/complete-allocation is called"`
}

// AllocationInstall is what allocated machines get.
type AllocationInstall struct {
	Preset   string         `json:"preset,omitempty"`
	Settings fleet.Settings `json:"settings,omitzero" required:"false"`
	Without  []string       `json:"without,omitempty" maxItems:"32" doc:"See without in POST /batches"`
}

// Allocated is the answer to an AllocationRequest.
type Allocated struct {
	Machines []Machine `json:"machines"`
	Earlier  int       `json:"earlier,omitempty" doc:"Number of these machines that were already allocated to the holder"`
	Batches  []string  `json:"batches,omitempty" doc:"IDs of unfinished install batches for these machines"`
	Warnings []string  `json:"warnings,omitempty" doc:"Warnings about disconnected sites and from the install review"`
	Problem  string    `json:"problem,omitempty" doc:"Why some allocated machines are not being installed"`
}

// Reassignment is the body of POST /machines/{id}/reassign.
type Reassignment struct {
	User    string `json:"user,omitempty" maxLength:"256" doc:"User to assign the machine to"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"Group or API token name to assign the machine to. Alternative to user"`
	Purpose string `json:"purpose" maxLength:"256"`
	AllocationEnd
}

// MachineReturn is the body of POST /machines/{id}/return.
type MachineReturn struct {
	AllocationID string `json:"allocation_id,omitempty" maxLength:"64" doc:"Expected allocation ID. Returns 412 if the machine now has a different allocation"`
}

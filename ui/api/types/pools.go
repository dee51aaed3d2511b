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
	Machines     []string         `json:"machines" maxItems:"1000" doc:"IDs, names, MACs or serials of all machines in the pool, or ranges such as node[01-04,09]"`

	Selected []string `json:"selected,omitempty" maxItems:"1000" doc:"More machines, which came from a filter or a multiple selection. Those that are protected or out of service are left out"`
}

// MachinePool is a pool of machines as people and scripts see it.
type MachinePool struct {
	Name         string           `json:"name"`
	Erase        wire.EraseMethod `json:"erase"`
	LongestHours int              `json:"longest_hours,omitempty"`
	Machines     []PoolMachine    `json:"machines"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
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
	Problem    string      `json:"problem,omitempty" doc:"Why the machine cannot be allocated, or why it cannot be returned to the pool"`
	Unapproved bool        `json:"unapproved,omitempty" doc:"Whether an admin still has to allow the pool to erase this machine's disks"`
	Listed     bool        `json:"only_listed,omitempty" doc:"Whether the machine is listed in the pool but was never approved for it. Until approved, it behaves like a machine outside the pool"`
	Allocation *Allocation `json:"allocation,omitempty" doc:"Who the machine is allocated to, and until when. Present while the machine is allocated or being returned to the pool"`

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
	Ending  bool         `json:"ending,omitempty" doc:"Whether a warning was sent that the allocation expires soon"`

	SuspendedUntil time.Time      `json:"suspended_until,omitzero" doc:"Expiry that the allocation had before the cluster was restored from a backup. It is no longer enforced. Set a new expiry with POST /machines/{id}/extend"`
	Creation       fleet.Creation `json:"creation,omitempty" enum:"provisional,complete" doc:"Setup status of the allocation: provisional until the client that requested it calls POST /machines/{id}/complete-allocation, then complete. Omitted if the client does not report this"`
}

// AllocationEnd is the body of POST /machines/{id}/extend. Without either field, the end is as late as the pool allows.
type AllocationEnd struct {
	Until   time.Time `json:"until,omitzero" required:"false"`
	Seconds int       `json:"seconds,omitempty" minimum:"0" maximum:"315360000" doc:"Number of seconds from now until the allocation expires. Alternative to the until field"`
}

// AllocationRequest is the body of POST /pools/{name}/allocate.
type AllocationRequest struct {
	Count   int    `json:"count" minimum:"1" maximum:"1000" doc:"Number of machines to allocate. Machines that you already received from a request with the same key field count toward this number"`
	Select  string `json:"select,omitempty" maxLength:"2000" doc:"Machine filter, such as memory>=256G"`
	Purpose string `json:"purpose" maxLength:"256"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"Group to allocate the machines to. Defaults to the caller or, for an API token, the group with the token's name"`
	AllocationEnd
	Key      string             `json:"key,omitempty" maxLength:"512" doc:"Idempotency key. Repeating a request with the same key, for the same user or group, returns the same machines. Without a key, every request gets other machines"`
	TakeOver bool               `json:"take_over,omitempty" doc:"Resume an interrupted request: take over the allocations created with the same key field, and give them a new ID. Returns 412 if one is already marked as complete"`
	Install  *AllocationInstall `json:"install,omitempty" doc:"Install an OS on the allocated machines with these settings. Only machines compatible with the settings are allocated. Repeating the request does not reinstall them"`

	Provisional bool `json:"provisional,omitempty" doc:"Mark the allocation as unfinished, so that a retry can claim it with the take_over field. Call POST /machines/{id}/complete-allocation to finish it"`
}

// AllocationInstall is what allocated machines get.
type AllocationInstall struct {
	Preset   string         `json:"preset,omitempty"`
	Settings fleet.Settings `json:"settings,omitzero" required:"false"`
	Without  []string       `json:"without,omitempty" maxItems:"32" doc:"Install settings not to inherit from the preset, such as mirror or fast_boot. An install adds its user data, routes and additional networks to the preset's, unless this list has user_data, routes, additional_networks or network"`

	AllowLockout bool `json:"allow_lockout,omitempty" doc:"Also allocate machines on which the install is known to fail: the OS will not boot, cloud-init will discard user data, or nobody could log in"`
}

// Allocated is the answer to an AllocationRequest.
type Allocated struct {
	Machines []Machine `json:"machines"`
	Earlier  int       `json:"earlier,omitempty" doc:"Number of machines in this response that were already allocated by an earlier request with the same idempotency key"`
	Batches  []string  `json:"batches,omitempty" doc:"IDs of unfinished install batches for these machines"`
	Warnings []string  `json:"warnings,omitempty" doc:"Warnings about the install, and about allocated machines whose site is disconnected from the cluster"`
	Problem  string    `json:"problem,omitempty" doc:"Why some allocated machines are not being installed"`
}

// Reassignment is the body of POST /machines/{id}/reassign.
type Reassignment struct {
	User    string `json:"user,omitempty" maxLength:"256" doc:"User to assign the machine to"`
	Group   string `json:"group,omitempty" maxLength:"256" doc:"Group or API token name to assign the machine to. Alternative to the user field"`
	Purpose string `json:"purpose" maxLength:"256"`
	AllocationEnd
}

// MachineReturn is the body of POST /machines/{id}/return.
type MachineReturn struct {
	AllocationID string `json:"allocation_id,omitempty" maxLength:"64" doc:"Expected allocation ID. Returns 412 if the machine now has a different allocation"`
}

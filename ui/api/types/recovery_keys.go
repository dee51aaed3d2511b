package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// RecoveryKeyList is the response to POST /machines/{id}/recovery-keys.
type RecoveryKeyList struct {
	Keys []RecoveryKey `json:"keys" doc:"The current key, followed by the keys of other installs that may still be on a disk"`
}

// RecoveryKey opens the encrypted volumes of one install.
type RecoveryKey struct {
	Key     string `json:"key,omitempty" doc:"The key, to be typed with its spaces. Omitted if it was sealed with another cluster secret"`
	Sealed  []byte `json:"sealed,omitempty" doc:"The encrypted key. Only returned if the cluster cannot decrypt it, for lpmos machine recovery-key --secret"`
	Current bool   `json:"current" doc:"Whether this is the key of the machine's current OS"`

	MachineID   string        `json:"machine_id" doc:"The machine that was installed. It may have been forgotten since"`
	MachineName string        `json:"machine_name"`
	TaskID      string        `json:"task_id"`
	Generation  uint64        `json:"generation"`
	CreatedAt   time.Time     `json:"created_at"`
	Completed   bool          `json:"completed" doc:"Whether the install is known to have finished"`
	Disks       []wire.DiskID `json:"disks" doc:"Disks that may hold volumes with this key"`
}

// String leaves out the key.
func (k RecoveryKey) String() string { return "recovery key of task " + k.TaskID }

// GoString is what %#v prints.
func (k RecoveryKey) GoString() string { return k.String() }

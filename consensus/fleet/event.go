package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// EventType says what changed.
type EventType string

// The types of events.
const (
	EventTaskCreated    EventType = "task_created"
	EventStatus         EventType = "status"   // a task moved, or its plan changed
	EventProgress       EventType = "progress" // how far an install has come
	EventTaskDeleted    EventType = "task_deleted"
	EventHardware       EventType = "hardware" // an agent reported an inventory
	EventMachine        EventType = "machine"  // anything else about a machine
	EventMachineDeleted EventType = "machine_deleted"
	EventImage          EventType = "image"
	EventImageDeleted   EventType = "image_deleted"
	EventNode           EventType = "node"
	EventNodeDeleted    EventType = "node_deleted"
	EventCluster        EventType = "cluster"
	EventToken          EventType = "token"
	EventTokenDeleted   EventType = "token_deleted"
	EventPool           EventType = "pool"
	EventLeader         EventType = "leader"
	EventAudit          EventType = "audit"
	EventPolicy         EventType = "policy"
	EventProfile        EventType = "profile"
	EventProfileDeleted EventType = "profile_deleted"
	EventPreset         EventType = "preset"
	EventPresetDeleted  EventType = "preset_deleted"
	EventBatch          EventType = "batch"
	EventBatchDeleted   EventType = "batch_deleted" // the oldest make way for new ones
	EventWebhook        EventType = "webhook"       // added, changed or deleted

	EventExpectation        EventType = "expectation"
	EventExpectationDeleted EventType = "expectation_deleted"
	EventMachinePool        EventType = "machine_pool"
	EventMachinePoolDeleted EventType = "machine_pool_deleted"

	EventTaskRedacted EventType = "task_redacted" // it has lost its holder's secrets, and its status is unchanged

	EventCertificate EventType = "certificate" // an erase has ended

	EventNetworkSettings EventType = "network_settings" // added, changed or deleted; it has only the subnet

	EventUser            EventType = "user"
	EventUserDeleted     EventType = "user_deleted"
	EventSession         EventType = "session" // begun, or in use
	EventSessionEnded    EventType = "session_ended"
	EventAPIToken        EventType = "api_token"
	EventAPITokenDeleted EventType = "api_token_deleted"
	EventEvidence        EventType = "evidence" // the record of an install outlives its task
	EventCode            EventType = "code"     // made, or used
	EventCodeDeleted     EventType = "code_deleted"
	EventSSO             EventType = "sso" // the identity provider is set or removed
)

// Event is one change, published inside the state change that made it.
type Event struct {
	Index     uint64    `json:"index"` // of the log entry; several events may share one
	Type      EventType `json:"type"`
	At        time.Time `json:"at"`
	TaskID    string    `json:"task_id,omitempty"`
	MachineID string    `json:"machine_id,omitempty"`
	Name      string    `json:"name,omitempty"` // of the image, profile, preset, webhook, node, user or API token, the network of the pool
	ID        string    `json:"id,omitempty"`   // of the batch, node, token, user, session, API token or code

	// Live marks progress that is not in the log yet. Index is then the state's index at the time, and a
	// watcher that resumes gets a newer value.
	Live bool `json:"live,omitempty"`

	// The value after the change; nil after a deletion.
	Task    *Task       `json:"-"`
	Machine *Machine    `json:"-"`
	Image   *Image      `json:"-"`
	Node    *Node       `json:"-"`
	Cluster *Cluster    `json:"-"`
	Token   *Token      `json:"-"`
	SSO     *people.SSO `json:"-"`
	Pool    *Pool       `json:"-"`
	Leader  *Leader     `json:"-"`
	Policy  *Policy     `json:"-"`
	Profile *Profile    `json:"-"`
	Preset  *Preset     `json:"-"`
	Batch   *Batch      `json:"-"`

	Expectation *Expectation `json:"-"`
	MachinePool *MachinePool `json:"-"`

	Evidence *Evidence          `json:"-"`
	User     *people.User       `json:"-"`
	Session  *people.Session    `json:"-"`
	APIToken *people.APIToken   `json:"-"`
	Code     *people.OneUseCode `json:"-"`

	Certificate *EraseCertificate `json:"-"`

	Audit *audit.Record `json:"-"` // what was added
}

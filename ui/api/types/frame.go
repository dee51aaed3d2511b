package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Frame types other than the fleet's events.
const (
	FrameHello         = "hello"
	FrameSnapshot      = "snapshot"
	FrameSnapshotPart  = "snapshot_part" // only in the list view
	FrameResumed       = "resumed"       // in place of a snapshot: what was missed follows
	FrameProgressBatch = "progress_batch"
	FrameStats         = "stats"
	FrameCluster       = "cluster" // the cluster as the sending node sees it
	FrameSighting      = "sighting"
	FrameImport        = "import"
	FramePong          = "pong"
	FrameError         = "error"
)

// Frame is one JSON document from node to viewer, other than the snapshot. Type determines which
// fields are set. The viewer has every change up to Index and resumes from there.
type Frame struct {
	Type      string         `json:"type" doc:"Frame type, such as hello, task_created, status, machine or progress. See docs/api.md#the-event-stream for the fields of each type. Ignore unknown types"`
	Index     uint64         `json:"index,omitempty"`
	Time      time.Time      `json:"time"`
	TaskID    string         `json:"task_id,omitempty"`
	MachineID string         `json:"machine_id,omitempty"`
	Name      string         `json:"name,omitempty" doc:"Image, preset or node name"`
	ID        string         `json:"id,omitempty" doc:"ID of the removed node or batch"`
	Task      *Task          `json:"task,omitempty"`
	Machine   *Machine       `json:"machine,omitempty"`
	Image     *Image         `json:"image,omitempty"`
	Batch     *Batch         `json:"batch,omitempty"`
	Node      any            `json:"node,omitempty" doc:"Node name in a hello frame, or a Node object in a node frame"`
	Stats     *Stats         `json:"stats,omitempty"`
	Progress  *wire.Progress `json:"progress,omitempty"`
	Phase     Phase          `json:"phase,omitempty"`
	PhaseText string         `json:"phase_text,omitempty"`
	Items     []ProgressItem `json:"items,omitempty" doc:"Progress updates in a progress_batch frame"`

	Version string          `json:"version,omitempty" doc:"LPMOS version, in a hello frame"`
	Who     *Who            `json:"who,omitempty" doc:"Current user, in a hello frame"`
	At      time.Time       `json:"at,omitzero" doc:"Time of the network boot event, in a frame of type sighting. The mac, kind, step, stall, hint and seen fields describe the event"`
	MAC     string          `json:"mac,omitempty"`
	Kind    string          `json:"kind,omitempty"`
	Text    string          `json:"text,omitempty" doc:"Event or error message"`
	Step    string          `json:"step,omitempty"`
	Stall   string          `json:"stall,omitempty"`
	Hint    string          `json:"hint,omitempty"`
	Seen    string          `json:"seen,omitempty" doc:"Node that observed the event, if not this node"`
	Import  *ImportProgress `json:"import,omitempty"`
	Cluster *ClusterView    `json:"cluster,omitempty"`

	Audit *audit.Record `json:"audit,omitempty"`
}

// ProgressItem is the newest progress of one task.
type ProgressItem struct {
	TaskID    string         `json:"task_id"`
	MachineID string         `json:"machine_id"`
	Progress  *wire.Progress `json:"progress"`
	Phase     Phase          `json:"phase"`
	PhaseText string         `json:"phase_text"`
	At        time.Time      `json:"-"` // when it was reported, if known
}

// Snapshot is the full state that later frames update.
type Snapshot struct {
	Type     string        `json:"type" enum:"snapshot"`
	Index    uint64        `json:"index"`
	Time     time.Time     `json:"time"`
	Machines []Machine     `json:"machines,omitzero" required:"true"`
	Tasks    []Task        `json:"tasks,omitzero" required:"true" doc:"Open tasks, each machine's latest task, and the most recent tasks overall"`
	Images   []Image       `json:"images"`
	Batches  []Batch       `json:"batches,omitempty"`
	Nodes    []*fleet.Node `json:"nodes"`
	Stats    Stats         `json:"stats"`
	Cluster  *ClusterView  `json:"cluster,omitempty"`
}

// Subscribe is a viewer's choice of what it is sent, and how often. An absent list means all.
type Subscribe struct {
	Type string `json:"type"` // "subscribe", or "ping" with nothing else
	// Since resumes after an index; it counts in the first frame of a connection.
	Since    *uint64  `json:"since,omitempty"`
	Tasks    []string `json:"tasks,omitempty"`
	Machines []string `json:"machines,omitempty"`
	// Rows are the machines on the screen: their progress comes ten times a
	// second, that of the others once.
	Rows []string `json:"rows,omitempty"`
}

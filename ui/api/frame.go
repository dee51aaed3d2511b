package api

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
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
	Type      string         `json:"type"`
	Index     uint64         `json:"index,omitempty"`
	Time      time.Time      `json:"time"`
	TaskID    string         `json:"task_id,omitempty"`
	MachineID string         `json:"machine_id,omitempty"`
	Name      string         `json:"name,omitempty"` // of an image, preset or node
	ID        string         `json:"id,omitempty"`   // of a node or batch that was removed
	Task      *Task          `json:"task,omitempty"`
	Machine   *Machine       `json:"machine,omitempty"`
	Image     *Image         `json:"image,omitempty"`
	Batch     *Batch         `json:"batch,omitempty"`
	Node      any            `json:"node,omitempty"` // the node's name in hello, the *fleet.Node in node
	Stats     *Stats         `json:"stats,omitempty"`
	Progress  *wire.Progress `json:"progress,omitempty"`
	Phase     Phase          `json:"phase,omitempty"`
	PhaseText string         `json:"phase_text,omitempty"`
	Items     []ProgressItem `json:"items,omitempty"` // of a progress_batch

	Version string          `json:"version,omitempty"` // in hello
	Who     *Who            `json:"who,omitempty"`     // in hello: the viewer
	At      time.Time       `json:"at,omitzero"`       // At to Seen describe a boot event
	MAC     string          `json:"mac,omitempty"`
	Kind    string          `json:"kind,omitempty"`
	Text    string          `json:"text,omitempty"` // of an event or error
	Step    string          `json:"step,omitempty"`
	Stall   string          `json:"stall,omitempty"`
	Hint    string          `json:"hint,omitempty"`
	Seen    string          `json:"seen,omitempty"` // the node that saw it, if not this one
	Import  *ImportProgress `json:"import,omitempty"`
	Cluster *ClusterView    `json:"cluster,omitempty"`

	Audit *fleet.AuditRecord `json:"audit,omitempty"`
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
	Type     string        `json:"type"`
	Index    uint64        `json:"index"`
	Time     time.Time     `json:"time"`
	Machines []Machine     `json:"machines,omitzero"`
	Tasks    []Task        `json:"tasks,omitzero"` // open ones, the latest of each machine, and the newest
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

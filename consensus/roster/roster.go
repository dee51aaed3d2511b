// Package roster describes the status of a cluster's nodes as one node sees it. It is separate from package consensus
// so that API clients do not link Raft.
package roster

import "time"

// Every refusal without quorum begins with Disconnected, and includes StillWorks.
const (
	Disconnected = "this site is disconnected (no quorum)"
	StillWorks   = "DHCP, network boot, running installs, read-only sign-in and emergency access for root on this node " +
		"still work; new installs, erases and other changes have to wait."
)

// Status is one node's view of the cluster. It uses only local data, so a disconnected node can still report it.
type Status struct {
	Node      string    `json:"node"`             // id of the node that tells this
	Role      string    `json:"role"`             // "leader", "follower", "candidate", "starting" or "stopped"
	Leader    string    `json:"leader,omitempty"` // id; empty while none is known
	Term      uint64    `json:"term"`
	Applied   uint64    `json:"applied"`   // index of the state people see here
	Committed uint64    `json:"committed"` // highest index known to be agreed on
	Quorum    bool      `json:"quorum"`    // a quorum is reachable, as far as this node knows
	HeardAt   time.Time `json:"heard_at"`  // the last contact with the leader; the current time on the leader
	// Problem is one plain sentence on what this node cannot do now, and why;
	// empty when all is well.
	Problem string   `json:"problem,omitempty"`
	Removed bool     `json:"removed,omitempty"` // this node was removed from the cluster
	Split   bool     `json:"split,omitempty"`   // a recovery or restore has left a second cluster running
	Members []Member `json:"members"`           // sorted by name, this node among them
}

// Member is one node as another sees it.
type Member struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Region    string    `json:"region"`
	Version   string    `json:"version,omitempty"`
	Address   string    `json:"address"`             // for other nodes
	Dashboard string    `json:"dashboard,omitempty"` // for people
	Voter     bool      `json:"voter"`
	Leader    bool      `json:"leader"`
	Reachable bool      `json:"reachable"`          // it answered lately
	SeenAt    time.Time `json:"seen_at,omitzero"`   // when it last answered
	Applied   uint64    `json:"applied"`            // index of its state when it last answered
	Lag       uint64    `json:"lag"`                // entries behind what is committed
	RoundTrip float64   `json:"round_trip_ms"`      // milliseconds
	ClockOff  float64   `json:"clock_off_seconds"`  // its clock minus ours
	Problem   string    `json:"problem,omitempty"`  // in its own words
	Described Described `json:"described,omitzero"` // what it says of itself

	Lagging  bool `json:"lagging,omitempty"`   // it has lacked committed entries for several seconds
	NoLeader bool `json:"no_leader,omitempty"` // it responds to this node but has no contact with the leader
	Promoted bool `json:"promoted,omitempty"`  // a user chose it as a voter and preferred leader

	// Cause identifies Problem, whose text may change. It is empty if Problem is in the node's own words.
	Cause string `json:"-"`
}

// InSync reports whether the node can be counted on to acknowledge the next change.
func (m Member) InSync() bool { return m.Reachable && !m.Lagging && !m.NoLeader }

// Described is what a node reports about itself apart from Raft.
type Described struct {
	FreeBytes uint64          `json:"free_bytes"`       // on the disk of its data directory
	Images    map[string]Hold `json:"images,omitempty"` // by manifest digest
	// NoNetwork says that no machine can boot from it.
	NoNetwork bool `json:"no_network,omitempty"`

	// Problems are those that only this node can observe. Unlike Member.Problem, they do not affect voting.
	Problems []NodeProblem `json:"problems,omitempty"`

	// InEmergency has the IDs of machines whose emergency actions are not in the log yet. The leader leaves them alone.
	InEmergency []string `json:"in_emergency,omitempty"`

	// UncleanStart is when it last started, by its own clock. Any stop, even a clean one, may have hidden a power cut.
	UncleanStart time.Time `json:"unclean_start,omitzero"`

	CertificateExpires time.Time `json:"certificate_expires,omitzero"`
	AuthorityExpires   time.Time `json:"authority_expires,omitzero"`
	TLSCertExpires     time.Time `json:"tls_cert_expires,omitzero"` // of the file in tls_cert, if any
}

// NodeProblem is something on a node that needs attention.
type NodeProblem struct {
	Kind    string `json:"kind"`
	Service string `json:"service,omitempty"` // of an alarm
	Subject string `json:"subject,omitempty"`
	Text    string `json:"text"`
	Fix     string `json:"fix,omitempty"`

	// State and Cause are those of an alarm's service.Report.
	State string `json:"state,omitempty"`
	Cause string `json:"cause,omitempty"`
}

// Hold is how much of an image a node has.
type Hold struct {
	Have  int `json:"have"`  // different chunks
	Total int `json:"total"` // different chunks
}

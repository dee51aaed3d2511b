package fleet

import "time"

// Commands about the cluster itself.
type (
	// PutCluster gives the cluster its identity. The first one wins: repeating it is harmless, and a
	// different one is refused. The result is a *Cluster.
	PutCluster struct{ Cluster Cluster }

	// RaiseEpoch starts a new epoch after the loss of a majority, which cancels all approvals. The
	// result is a *Cluster.
	//
	// NewIdentity means that the cluster's keys were lost with its nodes. The identity and its join
	// tokens are then dropped, and the next PutCluster sets a new one.
	RaiseEpoch struct {
		Reason      string
		By          string
		NewIdentity bool `json:",omitempty"`
	}

	// CreateToken creates a join token. The result is a *Token.
	CreateToken struct {
		ID         string
		SecretHash string
		ExpiresAt  time.Time
		By         string
	}

	// RedeemToken is the compare-and-set by which a token is used once. The same
	// node may repeat it. The result is a *Token.
	RedeemToken struct {
		ID         string
		SecretHash string
		NodeID     string
	}

	// SeatNode records whether a person wants a node to be a standby, a voter, or neither. The result is a *Node.
	SeatNode struct {
		ID       string
		StandsBy bool
		Promoted bool `json:",omitempty"`
		By       string
	}

	// NoteVote audits a change of voters that the leader has made by itself.
	NoteVote struct {
		NodeID string
		Votes  bool
	}

	// RemoveNode deletes a node. Its address blocks stay reserved for a while, a shorter one if it is
	// Gone and so has stopped leasing.
	RemoveNode struct {
		ID   string
		By   string
		Gone bool `json:",omitempty"` // a person says that it will never run again
	}

	// NoteLeader records who leads, once a term.
	NoteLeader struct {
		NodeID string
		Name   string
		Term   uint64
	}

	// ClaimPool states the range that a node leases on a network and requests its share. The result is a
	// *Pool.
	ClaimPool struct {
		NodeID  string
		Network string // "10.0.0.0/24"
		First   string
		Last    string
	}

	// YieldPool hands blocks to the node that wants them. Blocks that are not this node's or not wanted
	// are skipped, so it can be repeated. The result is a *Pool.
	YieldPool struct {
		NodeID  string
		Network string
		Blocks  []int // indexes into Pool.Blocks
	}

	// TakePool takes blocks that have been free for long enough. The result is a *Pool.
	TakePool struct {
		NodeID  string
		Network string
		Blocks  []int // indexes into Pool.Blocks
	}
)

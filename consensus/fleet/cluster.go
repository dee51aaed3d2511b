package fleet

import (
	"time"
)

// Cluster is the identity the nodes share.
type Cluster struct {
	ID     string `json:"id"`
	CACert []byte `json:"ca_cert"` // DER
	// Sealed are the cluster's keys, readable only with the secret every node has.
	Sealed []byte `json:"sealed,omitempty"`
	// GrantCert is the certificate of the key that signs grants, as DER, and
	// GrantSealed that key, sealed like the others; empty until a node has made one.
	GrantCert   []byte `json:"grant_cert,omitempty"`
	GrantSealed []byte `json:"grant_sealed,omitempty"`
	// FirmwareCert is the certificate of the authority that firmware is told of for HTTPS
	// boot, and FirmwareSealed its key; empty until a node has made one.
	FirmwareCert   []byte `json:"firmware_cert,omitempty"`
	FirmwareSealed []byte `json:"firmware_sealed,omitempty"`
	// Epoch is raised when a majority was lost for ever: a grant of an older one is void.
	Epoch     uint64    `json:"epoch"`
	CreatedAt time.Time `json:"created_at"`
}

// Token lets one node join, once. The secret itself is known to who was given it.
type Token struct {
	ID         string    `json:"id"`
	SecretHash string    `json:"secret_hash"`
	ExpiresAt  time.Time `json:"expires_at"`
	By         string    `json:"by,omitempty"`
	CreatedAt  time.Time `json:"created_at"`
	UsedBy     string    `json:"used_by,omitempty"` // id of the node
	UsedAt     time.Time `json:"used_at,omitzero"`
}

// Open reports whether a node could join with the token at that time.
func (t *Token) Open(at time.Time) bool { return t.UsedBy == "" && at.Before(t.ExpiresAt) }

// Leader is who led last, as far as it was noted.
type Leader struct {
	NodeID string `json:"node_id"`
	Name   string `json:"name,omitempty"`
	Term   uint64 `json:"term"`
}

// Cluster is the cluster's identity, or nil before it has one.
func (s *State) Cluster() *Cluster { return s.cluster }

// Token by id, or nil.
func (s *State) Token(id string) *Token { return s.tokens[id] }

// Tokens sorted by id.
func (s *State) Tokens() []*Token { return sorted(s.tokens) }

// Leader is who was noted last to lead; its zero value if nobody was.
func (s *State) Leader() Leader { return s.leader }

// Node is one running appliance.
type Node struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	RegionID string    `json:"region_id"`
	Address  string    `json:"address,omitempty"` // of its dashboard
	Version  string    `json:"version,omitempty"`
	Level    int       `json:"level,omitempty"` // the highest that it knows, see Level
	SeenAt   time.Time `json:"seen_at"`

	ClusterAddress string   `json:"cluster_address,omitempty"` // where other nodes reach it
	BootURLs       []string `json:"boot_urls,omitempty"`       // http://IP:PORT of each interface it serves machines on
	Networks       []string `json:"networks,omitempty"`        // the subnets it serves, in CIDR form

	// StandsBy says that a person wants it to have no vote. It is changed by
	// SeatNode alone.
	StandsBy bool `json:"stands_by,omitempty"`
}

package fleet

import (
	"time"
)

// Cluster is the identity the nodes share.
type Cluster struct {
	ID     string `json:"id"`
	CACert []byte `json:"ca_cert"` // DER
	// Sealed holds the cluster's keys, encrypted with the secret that every node has.
	Sealed []byte `json:"sealed,omitempty"`
	// GrantCert is the DER certificate of the key that signs grants, and GrantSealed is that key,
	// encrypted. Both are empty until a node creates them.
	GrantCert   []byte `json:"grant_cert,omitempty"`
	GrantSealed []byte `json:"grant_sealed,omitempty"`
	// FirmwareCert is the certificate authority that firmware trusts for HTTPS boot, and FirmwareSealed
	// is its encrypted key. Both are empty until a node creates them.
	FirmwareCert   []byte `json:"firmware_cert,omitempty"`
	FirmwareSealed []byte `json:"firmware_sealed,omitempty"`
	// Epoch is raised after the permanent loss of a majority, which invalidates older grants.
	Epoch     uint64    `json:"epoch"`
	CreatedAt time.Time `json:"created_at"`
}

// Token lets one node join, once. Only the hash of its secret is stored.
type Token struct {
	ID         string    `json:"id"`
	SecretHash string    `json:"secret_hash"`
	ExpiresAt  time.Time `json:"expires_at"`
	By         string    `json:"by,omitempty"`
	CreatedAt  time.Time `json:"created_at"`
	UsedBy     string    `json:"used_by,omitempty"` // id of the node
	UsedAt     time.Time `json:"used_at,omitzero"`

	// UserID and APITokenID are the account and the API token that created it, if any. Revoking either ends it.
	UserID     string `json:"user_id,omitempty"`
	APITokenID string `json:"api_token_id,omitempty"`
}

// Open reports whether a node could join with the token at that time.
func (t *Token) Open(at time.Time) bool { return t.UsedBy == "" && at.Before(t.ExpiresAt) }

// Leader is the most recently recorded leader.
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

// Leader returns the most recently recorded leader, or the zero value.
func (s *State) Leader() Leader { return s.leader }

// Node is one running appliance.
type Node struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	RegionID string    `json:"region_id"`
	Address  string    `json:"address,omitempty"` // of its dashboard
	Version  string    `json:"version,omitempty"`
	Level    int       `json:"level,omitempty"` // the highest it supports, see Level
	SeenAt   time.Time `json:"seen_at"`

	ClusterAddress string   `json:"cluster_address,omitempty"` // where other nodes reach it
	BootURLs       []string `json:"boot_urls,omitempty"`       // http://IP:PORT of each interface it serves machines on
	Networks       []string `json:"networks,omitempty"`        // the subnets it serves, in CIDR form
	Unprobed       []string `json:"unprobed,omitempty"`        // those of them in which it may send no probes

	// Networks6 are the IPv6 networks that it serves, from LevelHistory on. Unprobed applies to them too.
	Networks6 []string `json:"networks6,omitempty"`

	// DHCPOptions has the named DHCP options of each of its Networks, from LevelDefaults on.
	// Lists are separated by commas.
	DHCPOptions map[string]map[string]string `json:"dhcp_options,omitempty"`

	// Subnets are the addresses of its host, such as 10.0.9.1/24, one per subnet. Only NoteSubnets changes them.
	Subnets []string `json:"subnets,omitempty"`

	// StandsBy says that a person made it a standby. Only SeatNode changes it.
	StandsBy bool `json:"stands_by,omitempty"`
	// Promoted says that a person wants it to vote and lead. Only SeatNode changes it, from LevelVerified on.
	Promoted bool `json:"promoted,omitempty"`
	// Neighbors are the nodes whose subnets overlap this node's. Only NoteSharing adds to them.
	Neighbors []Neighbor `json:"neighbors,omitempty"`
}

package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/roster"
)

// JoinToken lets one node into the cluster.
type JoinToken struct {
	Token     string    `json:"token" doc:"Single-use join token for lpmos up --join TOKEN ADDRESS"`
	ExpiresAt time.Time `json:"expires_at"`
	Address   string    `json:"address" doc:"Address that the new node uses to reach this node"`
}

// ClusterView is the cluster as one node sees it, with what may be done.
type ClusterView struct {
	roster.Status
	Summary string   `json:"summary" doc:"Short summary of the cluster status"`
	Members []Member `json:"members" doc:"All nodes, including this one, sorted by name"`
	Alarms  []string `json:"alarms,omitempty" doc:"Problems with the services and networks of any reachable node, such as another DHCP server"`

	Sites string `json:"sites,omitempty" doc:"Which site, if any, keeps working while it is disconnected; omitted if all nodes are in one region"`

	Services []ServiceHealth `json:"services,omitempty" doc:"State of each service of this node"`

	Problems []string `json:"problems,omitempty" doc:"Cluster and node problems, with suggested fixes"`
}

// Member is a node of the cluster as people see it.
type Member struct {
	roster.Member
	Warnings []string `json:"warnings" doc:"Short descriptions of problems with the node"`
	Actions  []string `json:"actions" doc:"Actions available now: promote, demote, transfer, remove"`
}

// Handover is the body of POST /cluster/transfer.
type Handover struct {
	To string `json:"to" maxLength:"64" doc:"ID of the voter to make leader; empty for any other voter"`
}

// Introduction is the body of POST /cluster/introduce.
type Introduction struct {
	Address string `json:"address" maxLength:"260" doc:"Current cluster address of another node, such as 10.0.0.2:4747"`
}

// Renewal describes a node's new certificate.
type Renewal struct {
	ExpiresAt time.Time `json:"expires_at"`
}

// ClockWarning is the clock offset that causes a warning. It matters because log entries carry the
// time of the node that proposed them.
const ClockWarning = 2 // seconds

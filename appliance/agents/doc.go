// Package agents is the node's side of the agent protocol: it accepts reports, holds long polls until
// a user has decided, issues grants, and relays install progress.
//
// Every decision goes through the cluster and is acknowledged after commit, so
// an agent that was answered 200 may act on it. Percentages take the fast path.
//
// Any node answers any agent. Before it says that a session or task is unknown, or grants permission
// to erase, a node catches up with the leader. A node without a majority sends agents to other nodes
// and starts no install. It lets running installs finish, and stores their results until they can be
// committed. It keeps the agents whose reports it cannot record in memory, and sends servers back to their own disks.
package agents

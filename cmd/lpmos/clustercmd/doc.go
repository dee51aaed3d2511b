// Package clustercmd has the commands for the cluster: its nodes, status, policy, audit, leases and webhooks.
package clustercmd

//go:build long

package swarm

func init() { seeds = 8 }

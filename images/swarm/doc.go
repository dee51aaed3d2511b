// Package swarm decides which installing machine fetches which chunk from where, so that the node sends
// each chunk about once and every link stays busy.
//
// The machines that install one image through this node are a swarm. The node deals out the chunks that
// no machine has; everything else comes from a neighbour, the rarest chunk first (deal.go). Each host has
// two upload slots (survey.go). A machine that keeps up passes a chunk on while it arrives, so a healthy
// rack settles into chains in which everyone receives the same chunk at nearly the same time. A transfer
// that takes much longer than usual gives up its slot (speed.go), and a machine that is slow, unreachable
// or wrong is avoided (health.go). The slowest sender only receives (sender.go).
//
// On a fast network a transfer is a run of chunks, so that the node is not asked a thousand times a second by
// each machine. So it is in a large swarm, whose answers would fill the node's link (run.go).
//
// Nothing is stored. Every request carries the machine's whole state (wire.SwarmState), so a node that
// takes over needs no handover. Only Tracker has a clock and a lock; the rest runs in simulated time in
// tests.
package swarm

// Package regions runs a cluster at three sites through random faults. It has no code of its own.
//
// The nodes are whole (appliance.Run, with TLS, Raft and data directories), machines run the real agent, and
// operators use the API. The WAN, the LANs, the clocks, the DHCP clients, the BMCs and the disks are simulated.
// These invariants are checked from the side of the hardware, at all times:
//
//  1. No address is given to two clients on one LAN.
//  2. No client loses its lease while its node runs. The only node on a LAN is every client's node.
//  3. No power request, Wake-on-LAN packet or health check arrives at another site than its machine's.
//     In one layout the nodes cannot know that their BMC networks are separate (layout.hidesSites). There, a node
//     may read a decoy's identity, but do nothing else with it. After a site's node was removed, that also goes for
//     a machine whose site nothing tells, and its Wake-on-LAN packet may go astray (machine.isSiteHidden).
//  4. No disk is written without a valid approval, or while its machine is allocated.
//
// Whatever has to work in spite of a fault is checked too: the only node on a LAN leases addresses, power works at
// every connected site, emergency access works at a disconnected one, and the nodes converge without a manual step.
//
// Timers run on the clock of testing/synctest. Hours and days pass in jumps of 40 minutes, which every wall clock
// and every lease makes together, but no timer. A seed fixes the layout and the order of the faults, but not how
// goroutines are scheduled, so a rare failure may take several runs to repeat.
//
// LPMOS_SEQUENCES is the number of seeds to play, and LPMOS_SEED the first. LPMOS_NODE_LOGS=1 adds the nodes' logs
// to the story that a failure prints.
package regions

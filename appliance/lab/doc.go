// Package lab is a virtual rack: QEMU machines with empty disks and real nodes on a private bridge,
// inside one anonymous network namespace. Without it, nobody could try LPMOS, or rehearse a node
// failure, before giving it a real network and disks to erase.
//
// [Start] opens the dashboards' listeners on the host, then runs the same binary again ("lpmos lab
// inner", which calls [Inner]) in a new network namespace and passes it those listeners. The bridge,
// taps, nodes and machines all live there, so the host's network is not touched, and the kernel
// removes them however the inner process dies. Each node has its own namespace with a cable to the
// bridge that can be pulled; n1 is 10.77.0.1, n2 is 10.77.0.2. Start returns when the nodes have
// formed a cluster. Machines can also be on a second network behind a router (Options.Networks).
// [Client] controls a running rack: power, disks, consoles and node faults. A Simulated rack has no
// machines and a network with room for thousands: [Client.Simulate] runs "lpmos lab fleet" on one more
// cable (see lab/sim).
//
// With Options.Sites, each node has a bridge of its own, with its machines, their BMCs and a fleet (see
// [Site]). The nodes talk to each other over a second cable, the WAN link, which can be cut and limited.
//
//	DIR/lab.lock               held while the rack lives
//	DIR/lab.sock               control socket, see Client
//	DIR/bmc.sock               the same for the machines' BMCs, see BMCs; bmcN.sock for site N
//	DIR/node-NAME/             lpmos.yaml, node.log, joined and the node's data
//	DIR/machines/NAME/         disks, UEFI variables, serial.log, serial.timed.log, qemu.log
package lab

// Package sim simulates any number of machines in one process, against real nodes. Each boots like
// firmware (netboot/pxeclient) and then, instead of Linux, runs the agent's own code in a goroutine,
// with invented hardware and sparse files as disks. Without it, an operator could not
// find out whether a host can boot a thousand machines at once before owning them.
//
// All machines share one network card on a cable of a rack (appliance/lab). Until they have an
// address, they send frames with their own MACs through one packet socket, so the nodes and the bridge
// see a thousand cards and unicast replies work. A leased address is added to the shared card: TFTP,
// HTTP and TLS then use the kernel's stack from the machine's own address, unleased addresses answer
// no ARP, and the nodes' per-address limits apply. A thousand kernels and cards would not fit on the
// host under test.
//
// A DHCP reply counts as received when the kernel has it. Machines that share a process, and two cores
// with the nodes, notice it later. That delay has its own row, "answer → noticed", and is not charged
// to the node.
//
// Over IPv6 the same holds for DHCPv6. The firmware loads GRUB or the agent's unified image, and the installed OS
// keeps the agent's address. The kernel answers echo requests while a machine has its address.
//
// Not simulated: iPXE's router solicitations, kernel start-up time and lease renewal. TFTP
// retransmissions are not counted.
package sim

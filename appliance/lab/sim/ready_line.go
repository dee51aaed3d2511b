package sim

import "fmt"

// PoweredOffLine reports that the machines have started powered off.
const PoweredOffLine = "the machines are off and unknown to the nodes, and their BMCs are running; press Ctrl-C to stop"

// readyLine reports that the machines' BMCs can be used.
func (o Options) readyLine() string {
	if o.Machines == 1 {
		return "the machine is registered and can be controlled through its BMC; press Ctrl-C to stop"
	}
	return fmt.Sprintf("all %d machines are registered and can be controlled through their BMCs; press Ctrl-C to stop", o.Machines)
}

package sim

import "fmt"

// PoweredOffLine reports that the machines have started powered off.
const PoweredOffLine = "the machines are off and unknown to the nodes, and obey their BMCs; press Ctrl-C to stop"

// readyLine reports that the machines' BMCs can be used. Scripts wait for the word "obey" in both lines.
func (o Options) readyLine() string {
	if o.Machines == 1 {
		return "the machine is registered and obeys its BMC; press Ctrl-C to stop"
	}
	return fmt.Sprintf("all %d machines are registered and obey their BMCs; press Ctrl-C to stop", o.Machines)
}

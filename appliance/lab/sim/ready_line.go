package sim

import "fmt"

// readyLine reports that the machines' BMCs can be used. Scripts wait for this line, so piped output keeps its
// released wording.
func (o Options) readyLine() string {
	switch {
	case o.Piped && o.Machines == 1:
		return "the machine has reported and now obeys its BMC; Ctrl-C stops it"
	case o.Piped:
		return fmt.Sprintf("all %d machines have reported and now obey their BMCs; Ctrl-C stops them", o.Machines)
	case o.Machines == 1:
		return "the machine is registered and can be controlled through its BMC; press Ctrl-C to stop"
	}
	return fmt.Sprintf("all %d machines are registered and can be controlled through their BMCs; press Ctrl-C to stop", o.Machines)
}

// PoweredOffLine is the line that scripts wait for when the machines start powered off.
func (o Options) PoweredOffLine() string {
	if o.Piped {
		return "the machines are off and unknown to the nodes, and obey their BMCs; Ctrl-C stops them"
	}
	return "the machines are off and unknown to the nodes, and their BMCs are running; press Ctrl-C to stop"
}

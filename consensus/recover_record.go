package consensus

import "github.com/lpmos/lpmos/consensus/fleet"

// Record returns what the stopped node last announced about itself, or nil if it never did.
func (s *Survivor) Record() *fleet.Node { return s.state.Node(s.Node) }

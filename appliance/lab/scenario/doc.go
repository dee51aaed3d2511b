// Package scenario plays the person at a virtual rack. [Run] is "lpmos lab up": it builds the rack,
// prints what happens on it and, if asked to, installs its machines. [Operator] makes the requests, at
// whichever node is healthy, and does so for simulated fleets, too.
package scenario

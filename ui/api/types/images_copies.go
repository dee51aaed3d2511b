package types

// Copies says where an image is, by the nodes' last reports. It is not part of a plan or its hash.
type Copies struct {
	Complete   []string `json:"complete,omitempty" doc:"Nodes that answer and have all of it"`
	Incomplete []string `json:"incomplete,omitempty" doc:"Nodes that answer and have yet to copy some of it"`
	Silent     []string `json:"silent,omitempty" doc:"Nodes that do not answer"`
	Text       string   `json:"text" doc:"What each node has, on one line"`
	Problem    string   `json:"problem,omitempty" doc:"Why no install of it can begin, and what to do"`
	Wait       string   `json:"wait,omitempty" doc:"Of an install: that it waits until the image is at the machine's site, and how far the copy is"`
}

package types

// Copies says where an image is, by the nodes' last reports. It is not part of a plan or its hash.
type Copies struct {
	Complete   []string `json:"complete,omitempty" doc:"Reachable nodes with a complete copy"`
	Incomplete []string `json:"incomplete,omitempty" doc:"Reachable nodes without a complete copy"`
	Silent     []string `json:"silent,omitempty" doc:"Unreachable nodes"`
	Text       string   `json:"text" doc:"One-line summary of the copy status on each node"`
	Problem    string   `json:"problem,omitempty" doc:"Why the image cannot be installed, with a suggested fix"`
	Wait       string   `json:"wait,omitempty" doc:"Explanation and progress if the install must wait for the image to be copied to the machine's site"`
}

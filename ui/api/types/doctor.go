package types

// DoctorReport is the result of the checks of lpmos doctor that a node can run itself, in tree order.
type DoctorReport struct {
	Verdict string  `json:"verdict" enum:"ok,warn,fail" doc:"The worst verdict of all checks"`
	Checks  []Check `json:"checks" doc:"Check results. The first failed check is the root cause"`
}

// Check is the result of one check.
type Check struct {
	ID      string `json:"id"`
	Of      string `json:"of,omitempty" doc:"What was checked, such as an interface"`
	Depth   int    `json:"depth" doc:"Nesting level of this check in the tree of checks. Checks nested under a failed check are skipped"`
	Verdict string `json:"verdict" enum:"ok,warn,fail,skip"`
	Reason  string `json:"reason"`
	Fix     string `json:"fix,omitempty" doc:"Command or change that fixes the problem"`
}

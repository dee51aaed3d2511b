package types

// Login says how to get into an installed machine.
type Login struct {
	User    string `json:"user,omitempty" doc:"Absent if it is not known, or there is none"`
	Address string `json:"address,omitempty"`
	Text    string `json:"text" doc:"The ssh command, or why there is none"`
}

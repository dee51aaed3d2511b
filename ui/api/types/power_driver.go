package types

// PowerDriver is what the API has to know about a way to switch machines.
type PowerDriver struct {
	Driver              string // for Power.Driver; empty if only an answer tells
	Name                string // for people
	Level               int    // always 0
	Off, Light, Console bool   // what it can do
}

package bmc

import "context"

// unable is all of a Driver but Power. A driver embeds it for what its Abilities leave out.
type unable struct{}

func (unable) Status(context.Context) (Status, error) {
	return Status{}, errUnable("report the power state")
}
func (unable) MACs(context.Context) ([]string, error) { return nil, nil }
func (unable) Check(context.Context, Action) error    { return nil }
func (unable) NetbootOnce(context.Context, BootMode) error {
	return errUnable("set the network boot override")
}
func (unable) Identify(context.Context, bool) error { return errUnable("set the identify LED") }
func (unable) Close() error                         { return nil }

func errUnable(what string) error {
	return &Error{Kind: KindRefused, Text: "the machine's power driver cannot " + what, Hint: "Do this manually at the machine, or configure a BMC that supports it.", Lasting: true}
}

//go:build long

package install

func init() { everyMoment = true }

package installcmd

import (
	"errors"
	"slices"
	"strconv"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// mtuFlag is --mtu, which takes a number, or none to omit the MTU of the served network.
type mtuFlag struct{ form *fleet.NetworkForm }

func (f mtuFlag) Type() string { return "int" }

func (f mtuFlag) String() string {
	if f.form.NoMTU {
		return settings.None
	}
	return strconv.Itoa(f.form.MTU)
}

func (f mtuFlag) Set(text string) error {
	mtu, err := strconv.Atoi(text)
	if err != nil && text != settings.None {
		return errors.New("specify a number of bytes, or none")
	}
	f.form.MTU = mtu
	f.form.NoMTU = text == settings.None
	return nil
}

// withoutNone returns the other values of a repeated flag, and whether one was none.
func withoutNone(texts []string) (others []string, hasNone bool) {
	others = slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == settings.None })
	return others, len(others) < len(texts)
}

package apitest

import (
	"context"

	"github.com/lpmos/lpmos/agent/wire"
)

// recorder plays the agents of the gallery: the second machine's refuses, and the fourth's is silent.
type recorder struct{}

func (recorder) Record(_ context.Context, machineID string) (answer wire.Recording, answered bool) {
	switch machineID {
	case "m-02":
		return wire.Recording{Refusal: "its agent has made none: a serial number is left in it"}, true
	case "m-04":
		return wire.Recording{}, false
	}
	return wire.Recording{File: []byte("a recording of " + machineID + "\n")}, true
}

package api

import (
	"maps"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestCardsArePlacedByTheirBusAndNotByTheKernelsOrder(t *testing.T) {
	t.Parallel()
	inv := &wire.Inventory{NICs: []wire.NIC{
		{Name: "usb0", MAC: "52:54:00:00:00:01"},
		{Name: "eth0", MAC: "52:54:00:00:00:02", Bus: "0000:3b:00.1"},
		{Name: "eth1", MAC: "52:54:00:00:00:03", Bus: "0000:3b:00.0"},
		{Name: "sit0"},
	}}
	want := map[string]int{"52:54:00:00:00:03": 1, "52:54:00:00:00:02": 2, "52:54:00:00:00:01": 3}
	if got := cardPlaces(inv); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

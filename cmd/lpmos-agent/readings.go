package main

import (
	"context"

	"github.com/lpmos/lpmos/agent/boot"
	"github.com/lpmos/lpmos/agent/health"
	"github.com/lpmos/lpmos/agent/lldp"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/selftest"
	"github.com/lpmos/lpmos/agent/wire"
)

// instruments take this machine's readings and run its checks.
type instruments struct {
	health *health.Reader
	cables *lldp.Listener
}

func newInstruments() instruments {
	return instruments{health: health.NewReader(), cables: lldp.Listen()}
}

func (i instruments) read(ctx context.Context, inv wire.Inventory) wire.Readings {
	idle := inv.Disks != nil
	for _, card := range quirks.NICs(&inv) {
		_ = boot.LinkUp(card.Name) // for NICs that appeared late; a NIC that stays down reports no link
	}
	readings := i.health.Read(ctx, inv)
	for n, card := range quirks.NICs(&inv) {
		port := &readings.Ports[n]
		card.Link = port.Link
		port.Neighbour, port.NoNeighbour = i.cables.Describe(card, idle && ctx.Err() == nil)
	}
	return readings
}

func (i instruments) test(ctx context.Context, inv wire.Inventory) (wire.Trial, []wire.DiskTrial) {
	defer i.health.Forget() // the disks may have found faults while they were read
	return selftest.Run(ctx, inv)
}

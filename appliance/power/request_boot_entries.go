package power

import (
	"context"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// readBootEntries never stops a request, because the list dates from the last POST.
func (j *job) readBootEntries(ctx context.Context) {
	reader, canRead := j.driver.(bmc.BootOptionReader)
	if !canRead {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, j.waits.trial)
	defer cancel()
	names, err := reader.NetbootEntries(ctx)
	if err == nil {
		j.bootEntries = &fleet.NetbootEntries{Names: names}
	}
}

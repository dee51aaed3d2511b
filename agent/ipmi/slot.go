package ipmi

import (
	"context"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

// firstSlot leaves out the anonymous user and the vendor's administrator. Other tools write to slot 2
// without looking.
const firstSlot = 3

// emptyOnILO is the name that HPE gives to a slot without a user.
const emptyOnILO = "(Empty User)"

// chooseSlot returns the slot that has the user already, or else the first free one. It changes nothing.
func chooseSlot(ctx context.Context, b BMC, channel byte, user string) (slot byte, exists bool, err error) {
	table, err := userTable(ctx, b, channel)
	if err != nil {
		return 0, false, failed("list its users", err)
	}
	var free byte
	for slot := max(firstSlot, table.fixedSlots+1); slot <= table.slots; slot++ {
		name, err := nameOf(ctx, b, slot)
		switch {
		case isPassing(err): // this may be the user's slot, and there must not be a second one
			return 0, false, failed(fmt.Sprintf("return the username in slot %d", slot), err)
		case err == nil && name == user:
			return slot, true, nil
		case free != 0:
		case err == nil || errors.Is(err, codeInvalidField): // that is how many BMCs say "no name"
			if isFree(ctx, b, channel, slot, name) {
				free = slot
			}
		}
	}
	if free == 0 {
		return 0, false, &failure{wire.CodeNoFreeSlot, fmt.Sprintf("the BMC has no free user slot (%d slots, of which the first two are reserved)", table.slots)}
	}
	return free, false, nil
}

// userTable asks about any slot for the size of the table. Not every BMC answers for the first.
func userTable(ctx context.Context, b BMC, channel byte) (table userAccess, err error) {
	for slot := byte(1); slot <= firstSlot; slot++ {
		table, err = accessOfUser(ctx, b, channel, slot)
		if err == nil {
			break
		}
	}
	return table, err
}

// isFree does not go by the name alone, since a user without one can log in too.
func isFree(ctx context.Context, b BMC, channel, slot byte, name string) bool {
	if name != "" && name != emptyOnILO {
		return false
	}
	access, err := accessOfUser(ctx, b, channel, slot)
	if err != nil || access.canLogIn() {
		return false
	}
	return name == emptyOnILO || access.status != statusEnabled
}

package fleet

import (
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Below LevelHosts, every node classifies hardware while it applies the log. The same frozen code serves commands
// that were prepared before the level rose, and machines that have not reported since.

var level5Lists wire.Level5Lists

func idsAtLevel5(inv *wire.Inventory) IDs {
	ids := cleanIDsAtLevel5(inv.System.UUID, inv.System.Serial)
	ids.MACs = level5Lists.MACs(inv)
	return ids
}

func cleanIDsAtLevel5(uuid, serial string) IDs {
	ids := IDs{UUID: plain.ToLower(uuid), Serial: serial}
	if level5Lists.PlaceholderUUID(ids.UUID) {
		ids.UUID = ""
	}
	if level5Lists.Placeholder(ids.Serial) {
		ids.Serial = ""
	}
	return ids
}

func compareAtLevel5(was, is *wire.Inventory) Comparison {
	return Comparison{
		Changes:      partChangesAtLevel5(was, is),
		SameHardware: was.Hash() == is.Hash() || was.HashWithAllCards() == is.HashWithAllCards(),
	}
}

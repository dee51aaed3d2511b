package inventory

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestTheSignatureDatabasesAreReportedSeparately(t *testing.T) {
	t.Parallel()
	const folder, attributes = "sys/firmware/efi/efivars/", "\x06\x00\x00\x00"
	keys := machineAt(tree(t, map[string]string{
		folder + "SecureBoot-" + globalVariable: attributes + "\x01",
		folder + "db" + firmwareGUID:            attributes + signatureList(t, "Firmware"),
		folder + "dbx" + firmwareGUID:           attributes + signatureList(t, "Truncated")[:200],
		folder + "MokListRT" + shimGUID:         attributes + signatureList(t, "Shim"),
		folder + "MokListRT1" + shimGUID:        attributes + signatureList(t, "Owner"),
		folder + "MokListXRT" + shimGUID:        "",
	})).secureBootKeys()
	if len(keys.DB.Keys) != 1 || keys.DB.Keys[0].Name != "Firmware" || keys.DB.Incomplete {
		t.Errorf("db: got %+v, want only the firmware's key", keys.DB)
	}
	if len(keys.MOK.Keys) != 2 || keys.MOK.Incomplete {
		t.Errorf("MokList: got %+v, want the keys of both variables", keys.MOK)
	}
	if len(keys.DBX.Hashes) != wire.HashPrefixBytes || !keys.DBX.Incomplete || !keys.MOKX.Incomplete {
		t.Errorf("got %+v and %+v, want one hash, and both lists incomplete", keys.DBX, keys.MOKX)
	}
}

package fleet

import "github.com/lpmos/lpmos/agent/wire"

// withoutLevel7Facts drops the fields that nodes below LevelVerified do not store. It must not modify what inv points to.
func withoutLevel7Facts(inv wire.Inventory) wire.Inventory {
	if inv.HostStorage() == nil {
		return inv
	}
	host, storage := *inv.Host, *inv.Host.Storage
	storage.ConfigDrives = nil
	host.Storage = &storage
	inv.Host = &host
	return inv
}

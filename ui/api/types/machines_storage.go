package types

// StorageAcceptance is the body of POST /machines/{id}/accept-storage.
type StorageAcceptance struct {
	Faults []string `json:"faults" doc:"Storage faults to accept, exactly as listed for the machine"`
}

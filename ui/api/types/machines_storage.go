package types

// StorageAcceptance is the body of POST /machines/{id}/accept-storage.
type StorageAcceptance struct {
	Faults []string `json:"faults" doc:"The faults of the machine's storage, as they were shown"`
}

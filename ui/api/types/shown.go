package types

// A client binds a confirmation to what its user saw by sending the RevisionHeader of that response back as the
// ShownHeader. The request then fails with 412 for a machine whose allocation has changed in between.
const (
	RevisionHeader = "Lpmos-Revision"
	ShownHeader    = "Lpmos-Shown"
)

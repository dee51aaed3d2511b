package types

// ImportProgress is how far an import has come.
type ImportProgress struct {
	Name       string `json:"name"`
	BytesRead  uint64 `json:"bytes_read"`
	BytesTotal uint64 `json:"bytes_total,omitempty"` // of the file; 0 if unknown
	Notice     string `json:"notice,omitempty" doc:"Why the download has not started yet, and when it is tried again"`
	Done       bool   `json:"done"`
	Error      string `json:"error,omitempty"`
	Reason     string `json:"reason,omitempty" doc:"Error message without the suggested command. Only present with the command field"`

	ErrorInfo // of Error
}

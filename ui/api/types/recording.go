package types

import "time"

// RecordingFileName names the file of a recording. It leaves out the machine's name, as the file does.
func RecordingFileName(at time.Time) string {
	return "lpmos-recording-" + at.UTC().Format("20060102-150405") + ".json"
}

package wire

// ParamRecordings, in the query of a poll, says that the agent understands VerdictRecord.
const ParamRecordings = "recordings"

// VerdictRecord asks for a recording of the machine's hardware. Only polls with ParamRecordings get it.
const VerdictRecord Verdict = "record"

// RecordingPath is where an agent posts a Recording.
const RecordingPath = "/api/v1/agent/recording"

// MaxRecordingBytes is the largest file that a node passes on.
const MaxRecordingBytes = 8 << 20

// MaxRecordingJSON bounds a Recording as JSON, which has the file in base64.
const MaxRecordingJSON = MaxRecordingBytes/3*4 + 4096

// Recording answers VerdictRecord, with a file or with the reason why there is none.
type Recording struct {
	File    []byte `json:"file,omitempty"`
	Refusal string `json:"refusal,omitempty"`
}

package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// recordTime is how long the hardware has to answer. An approval waits meanwhile.
const recordTime = time.Minute

// record answers VerdictRecord. It runs in the main loop, and so never beside an install or an erase. It
// fails only when ctx has ended.
func (a *Agent) record(ctx context.Context) error {
	if a.cfg.Record == nil {
		return a.cfg.Sleep(ctx, refusedPause)
	}
	a.reason = ""
	a.con.Printf("creating a hardware recording (read-only)")
	var answer wire.Recording
	file, err := a.makeRecording(ctx)
	if err != nil {
		a.con.Printf("failed to create the hardware recording: %v", err)
		answer.Refusal = err.Error()
	} else {
		answer.File = file
	}
	// A node that still waits for it asks again.
	q := query{method: "POST", path: wire.RecordingPath, body: answer, limit: requestTime, rounds: 1}
	if err := a.node.withSession(ctx, q); err != nil {
		return a.backOff(ctx, wrap("send the recording", err))
	}
	return nil
}

func (a *Agent) makeRecording(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()
	file, err := a.cfg.Record(ctx)
	if err == nil && len(file) > wire.MaxRecordingBytes {
		return nil, fmt.Errorf("the recording is %d bytes, which exceeds the limit of %d", len(file), wire.MaxRecordingBytes)
	}
	return file, err
}

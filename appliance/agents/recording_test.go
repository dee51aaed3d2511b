package agents

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// askForRecording returns when the request is open. The answer comes later.
func (r *rig) askForRecording(ctx context.Context, session string) (machineID string, answer <-chan wire.Recording) {
	r.c.View(func(st *fleet.State) { machineID = st.MachineBySession(session).ID })
	waiting := func() int {
		r.s.recordings.mu.Lock()
		defer r.s.recordings.mu.Unlock()
		if req := r.s.recordings.open[machineID]; req != nil {
			return req.waiting
		}
		return 0
	}
	before, got := waiting(), make(chan wire.Recording, 1)
	go func() {
		recording, _ := r.s.Record(ctx, machineID)
		got <- recording
	}()
	testkit.Until(r.t, "the request is open", func() bool { return waiting() > before })
	return machineID, got
}

// pollForRecording polls as an agent that can record.
func (r *rig) pollForRecording(session string) wire.Verdict {
	r.t.Helper()
	_, body := r.raw("GET", session, "/api/v1/agent/approval/"+mac+"?"+wire.ParamRecordings+"=1", nil)
	var res wire.ApprovalResponse
	if err := json.Unmarshal([]byte(body), &res); err != nil {
		r.t.Fatal(err)
	}
	return res.Verdict
}

func TestALargeRecordingReachesAllWhoWaitAndNotTheLog(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session := r.report(machineReport())
	entries := r.c.index
	_, first := r.askForRecording(t.Context(), session)
	_, second := r.askForRecording(t.Context(), session)
	if got := r.pollForRecording(session); got != wire.VerdictRecord {
		t.Fatalf("the agent is told to %s", got)
	}
	file := strings.Repeat("a line\n", maxReport/7)
	if code, body := r.post(session, wire.RecordingPath, wire.Recording{File: []byte(file)}); code != 204 {
		t.Fatalf("%d %s", code, body)
	}
	if string((<-first).File) != file || string((<-second).File) != file {
		t.Error("somebody did not get the file")
	}
	if got := r.pollForRecording(session); got != wire.VerdictWait || r.c.index != entries {
		t.Errorf("then the agent is told to %s, and the log has %d more entries", got, r.c.index-entries)
	}
	if code, _ := r.post(session, wire.RecordingPath, wire.Recording{File: []byte(file)}); code != 413 {
		t.Errorf("a large body that nobody has asked for: %d", code)
	}
}

func TestWhatComesInPlaceOfARecording(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session := r.report(machineReport())
	for want, sent := range map[string]wire.Recording{
		"failed to create the recording: a serial number is left": {Refusal: "a serial number is left\x1b", File: []byte("SN1")},
		"is not valid text": {File: []byte("\x1b[2J")},
		"not valid text":    {},
	} {
		_, answer := r.askForRecording(t.Context(), session)
		r.pollForRecording(session)
		r.post(session, wire.RecordingPath, sent)
		if got := <-answer; !strings.Contains(got.Refusal, want) || strings.Contains(got.Refusal, "\x1b") || got.File != nil {
			t.Errorf("%+v became %+v", sent, got)
		}
	}
	_, answer := r.askForRecording(t.Context(), session)
	if verdict, got := r.poll(session).Verdict, <-answer; verdict != wire.VerdictWait || !strings.Contains(got.Refusal, "agent is too old") {
		t.Errorf("a released agent is told to %s, and the person %+v", verdict, got)
	}
}

func TestAnApprovedTaskGoesBeforeARecording(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session, _ := r.approved()
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	id, answer := r.askForRecording(ctx, session)
	if got := r.pollForRecording(session); got != wire.VerdictInstall {
		t.Errorf("the agent is told to %s", got)
	}
	hangUp()
	<-answer
	if r.s.recordings.of(id) != nil {
		t.Error("the request has outlived its caller")
	}
}

func TestRecordingThatIsUploadedTwiceAnswersNoLaterRequest(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	session := r.report(machineReport())
	upload := func(file string) {
		t.Helper()
		if code, body := r.post(session, wire.RecordingPath, wire.Recording{File: []byte(file)}); code != 204 {
			t.Fatalf("the upload got %d %s, want 204", code, body)
		}
	}
	_, answer := r.askForRecording(t.Context(), session)
	upload("earlier\n")
	if got := r.pollForRecording(session); got != wire.VerdictRecord {
		t.Fatalf("the agent is told to %s, want %s", got, wire.VerdictRecord)
	}
	upload("current\n")
	if got := string((<-answer).File); got != "current\n" {
		t.Errorf("got the recording %q, want the current one", got)
	}
}

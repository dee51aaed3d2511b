package ui

import (
	"bufio"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// readEvents reads a stream through the first frame of a type. It returns the types and the last id.
func readEvents(t *testing.T, url, lastID, until string) (types []string, id string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Last-Event-ID", lastID)
	res, err := (&http.Client{Timeout: testkit.Patience}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		switch field, value, _ := strings.Cut(lines.Text(), ": "); {
		case field == "id":
			id = value
		case field == "data":
			var f struct{ Type string }
			if err := json.Unmarshal([]byte(value), &f); err != nil {
				t.Fatal(err)
			}
			types = append(types, f.Type)
		case slices.Contains(types, until):
			return types, id
		}
	}
	t.Fatalf("no %s after id %q, only %v", until, lastID, types)
	return nil, ""
}

func TestAnEventStreamResumesByItsIDs(t *testing.T) {
	t.Parallel()
	node, u, _, url := newNode(t)
	url += "/api/v1/events"
	_, id := readEvents(t, url, "", "snapshot")
	url += "?since=" + id // an EventSource keeps its URL

	// One command makes two frames. A client that is cut off between them still gets the second.
	propose(t, node, fleet.CancelTask{TaskID: "t-05", By: "me"})
	_, id = readEvents(t, url, id, "status")
	_, id = readEvents(t, url, id, "audit")

	propose(t, node, fleet.DeleteMachine{MachineID: "m-02"})
	if types, _ := readEvents(t, url, id, "machine_deleted"); types[1] != "resumed" || slices.Contains(types, "audit") {
		t.Errorf("after id %s came %v", id, types)
	}
	if _, id = readEvents(t, url, "999999", "snapshot"); id == "999999" {
		t.Error("an id of another cluster was kept")
	}
	if res := get(u, "GET", "/api/v1/events", "Last-Event-ID", "yesterday"); res.StatusCode != 400 {
		t.Errorf("a bad id was answered %d", res.StatusCode)
	}
}

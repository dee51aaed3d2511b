package cli

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestMachinesAreFoundAtANodeThatOnlyLooksUpIDs(t *testing.T) {
	t.Parallel()
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		if r.URL.RequestURI() != "/api/v1/machines?limit=1000" {
			http.NotFound(w, r)
			return
		}
		_ = json.NewEncoder(w).Encode(types.MachineList{Machines: []types.Machine{{ID: "m-1", Name: "web", IDs: fleet.IDs{MACs: []string{"52:54:00:aa:bb:01"}}}}})
	}))
	defer old.Close()
	c, err := client.New(old.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"web": "m-1", "52-54-00-AA-BB-01": "m-1", "db": ""} {
		if id, err := MachineID(t.Context(), c, name); id != want || (err != nil) != (want == "") {
			t.Errorf("%s is %q (%v), want %q", name, id, err, want)
		}
	}
}

func TestHowLongASystemWasNotSeen(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for ago, want := range map[time.Duration]string{-time.Minute: "1 min", 12 * time.Minute: "12 min", 5 * time.Hour: "5 h", 80 * time.Hour: "3 days"} {
		if got := MachineDetail(types.Machine{Detail: "runs tiny", UnseenSince: now.Add(-ago)}, now); got != "runs tiny; not seen for "+want {
			t.Errorf("after %s: %q", ago, got)
		}
	}
}

func TestCellsCannotControlTheTerminal(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	Row(&out, "büro\x1b[2J", "a\tb\nc\u202e")
	if got, want := out.String(), "büro?[2J\ta b c?\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzLabels(f *testing.F) {
	for _, seed := range []string{"role=web,rack=r7", "owner=Lee, Kim", "spare=", "a=b=c,=d", "=", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, word string) {
		labels, err := ParseLabels([]string{word})
		if err != nil {
			return
		}
		if again, err := ParseLabels([]string{LabelText(labels)}); err != nil || !maps.Equal(labels, again) {
			t.Errorf("%q was printed and read back as %q (%v)", labels, again, err)
		}
	})
}

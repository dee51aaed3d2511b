package bootevents

import (
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/types"
)

// newHub is a node that sees machines on its wire.
func newHub(t *testing.T) *Hub {
	t.Helper()
	files, err := bootfile.LoadFiles(fstest.MapFS{})
	if err == nil {
		t.Fatal("an empty tree has all boot files")
	}
	server, s, err := NewServer(netboot.Config{DataDir: t.TempDir(), BootPort: 80, Files: files, Pin: "p", PathKey: [32]byte{1},
		Claim: func(string, netip.Addr) (string, error) { return "claim", nil }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return s
}

func saw(s *Hub, mac, text string, at time.Time) {
	s.server.Events().Add(event.Event{At: at, MAC: mac, Kind: event.KindDHCP, Step: event.StepAck, Text: text})
}

// What one node sees, people see at the other, once.
func TestNodesTellEachOtherWhatTheySee(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:00:00:0a"
	now := time.Now()
	a, b := newHub(t), newHub(t)
	atA := httptest.NewServer(a)
	defer atA.Close()
	ask := func() {
		t.Helper()
		if !b.begin("n-a", "node-a") {
			t.Fatal("it is asked already")
		}
		defer b.end("n-a")
		if err := b.ask(t.Context(), atA.Client(), atA.URL, "n-a"); err != nil {
			t.Fatal(err)
		}
	}
	var heard []types.Sighting
	b.Subscribe(func(s types.Sighting) { heard = append(heard, s) })

	saw(a, mac, "before they met", now)
	ask()
	if got := b.Of(mac); len(got) != 1 || got[0].Node != "node-a" || got[0].Text != "before they met" || len(heard) != 0 {
		t.Fatalf("it knows %v, and was told as news %v", got, heard)
	}
	saw(b, mac, "here", now.Add(time.Second))
	saw(a, mac, "and there", now.Add(2*time.Second))
	ask()
	ask()
	got := b.Of(mac)
	if len(got) != 3 || got[1].Text != "here" || got[1].Node != "" || got[2].Node != "node-a" {
		t.Errorf("it knows %v", got)
	}
	if len(heard) != 2 || heard[1].Text != "and there" || heard[1].Node != "node-a" {
		t.Errorf("told as news: %v", heard)
	}
	if r := b.Recent(2); len(r) != 2 || r[0].Text != "and there" || r[1].Text != "here" {
		t.Errorf("recent: %v", r)
	}
	if w := b.SeenClients(10); len(w) != 1 || w[0].Text != "and there" || w[0].Node != "node-a" {
		t.Errorf("on the wire: %v", w)
	}
	if more := b.elsewhere(mac); len(more) != 2 {
		t.Errorf("netboot is told of %v", more)
	}

	// A stall is listed until its node stops reporting it or falls silent.
	b.take(b.others["n-a"], eventBatch{Life: a.life, Seq: a.seq, Stalls: []event.Stalled{{MAC: mac, Stall: event.Stall{ID: "loader-silent", Text: "why"}}}})
	if s := b.Stall(mac); s == nil || s.ID != "loader-silent" || s.Node != "node-a" {
		t.Errorf("stall %v", s)
	}
	if w := b.SeenClients(0); len(w) != 1 || w[0].Stall == nil {
		t.Errorf("who stands is not on the wire: %v", w)
	}
	b.now = func() time.Time { return time.Now().Add(staleAfter) }
	if s := b.Stall(mac); s != nil || len(b.SeenClients(0)) != 0 {
		t.Errorf("the word of a silent node counts: %v", s)
	}
	b.now = time.Now
	ask()
	if s := b.Stall(mac); s != nil {
		t.Errorf("it has gone on, and still stands: %v", s)
	}

	// Both nodes check and report it; users see it once.
	for i, at := range []*Hub{a, b, a, b} {
		step := []event.Step{event.StepStalled, event.StepGoesOn}[i/2]
		at.server.Events().Add(event.Event{At: now.Add(time.Duration(i) * 2500 * time.Millisecond), MAC: mac, Kind: event.KindStall, Step: step, Stall: "loader-silent"})
	}
	ask()
	said := []string{}
	for _, s := range b.Of(mac) {
		if s.Kind == "stall" {
			said = append(said, s.Step)
		}
	}
	if len(said) != 2 || said[0] != "stalled" || said[1] != "goes-on" {
		t.Errorf("two nodes' word on one stall: %v", said)
	}

	// A restarted node counts from one again.
	a.life, a.seq, a.kept = a.life+1, 0, nil
	saw(a, mac, "anew", now.Add(3*time.Second))
	ask()
	if got := b.Of(mac); !slices.ContainsFunc(got, func(s types.Sighting) bool { return s.Text == "anew" }) {
		t.Errorf("after its new start it knows %v", got)
	}
	b.keepOnly(nil)
	if got := b.Of(mac); slices.ContainsFunc(got, func(s types.Sighting) bool { return s.Node != "" }) {
		t.Errorf("of a node that left it knows %v", got)
	}
}

func TestAStallThatReturnsAtOnceIsKept(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:00:00:01"
	h, now := newHub(t), time.Now()
	for i, step := range []event.Step{event.StepStalled, event.StepGoesOn, event.StepStalled} {
		at := now.Add(time.Duration(i) * 5 * time.Second)
		h.server.Events().Add(event.Event{At: at, MAC: mac, Kind: event.KindStall, Step: step, Stall: "no-address"})
	}
	if got := h.Of(mac); len(got) != 3 {
		t.Errorf("got %v, want both stalls and the event between them", got)
	}
}

func TestOnlyTheScriptOfAProfileBootsAProfile(t *testing.T) {
	t.Parallel()
	for action, want := range map[pxe.Action]bool{pxe.BootProfile: true, pxe.BootLocal: false, "": false} {
		if got := eventView(event.Event{Step: event.StepScript, Action: action}, "").BootsProfile; got != want {
			t.Errorf("action %q: got %t", action, got)
		}
	}
}

func TestMuchThatANodeMissedIsCut(t *testing.T) {
	t.Parallel()
	a := newHub(t)
	for range 3 * backlog {
		a.publish(event.Event{MAC: "m"})
	}
	for told, most := range map[string]int{"": backlog, "0": backlog, "6143": 1, "6144": 0, "99999": 0} {
		n := a.news("", told)
		if told != "" && told != "0" { // it has to say whose numbers they are
			n = a.news(strconv.FormatInt(a.life, 10), told)
		}
		if len(n.Seen) > most || most == 1 && len(n.Seen) != 1 || most == backlog && len(n.Seen) < backlog/2 {
			t.Errorf("who was told %q is told %d, want at most %d", told, len(n.Seen), most)
		}
	}
}

// A node may leave the cluster between being chosen and being polled.
func TestARemovedPeerIsNotPolled(t *testing.T) {
	t.Parallel()
	s := newHub(t)
	if !s.begin("gone", "node-g") {
		t.Fatal("it is asked already")
	}
	s.keepOnly(nil)
	if err := s.ask(t.Context(), nil, "", "gone"); err != nil {
		t.Errorf("a node that has left was asked: %v", err)
	}
	s.end("gone")
}

// All other nodes together may not take more memory than one.
func TestOtherNodesShareWhatIsKept(t *testing.T) {
	t.Parallel()
	s := newHub(t)
	members := map[string]bool{}
	kept := func(id string) (n int) {
		for i := range maxMachines {
			n += len(s.others[id].seen.Of(strconv.Itoa(i)))
		}
		return n
	}
	for id := range 4 {
		members[strconv.Itoa(id)] = true
		s.begin(strconv.Itoa(id), "node")
	}
	s.keepOnly(members)
	for i := range 2 * maxEvents / 4 {
		s.others["0"].seen.Add(event.Event{MAC: strconv.Itoa(i % 1000), At: time.Unix(int64(i), 0)})
	}
	if n := kept("0"); n > maxEvents/4 || n < maxEvents/8 {
		t.Errorf("%d events of one of four nodes are kept, want at most %d", n, maxEvents/4)
	}
}

func TestAPeerIsPolledOnlyWhenItMayHaveNews(t *testing.T) {
	t.Parallel()
	a, b := newHub(t), newHub(t)
	now := time.Now()
	b.now = func() time.Time { return now }
	poll := func(stalls ...event.Stalled) {
		b.begin("a", "node-a")
		batch := a.news("", "")
		batch.Stalls = stalls
		b.take(b.others["a"], batch)
		b.end("a")
	}
	check := func(what string, after time.Duration, version int64, want bool) {
		t.Helper()
		now = now.Add(after)
		if got := b.isDue("a", version); got != want {
			t.Errorf("%s: due is %v, want %v", what, got, want)
		}
	}
	check("never polled", 0, a.Version(), true)
	poll()
	check("nothing new for an hour", time.Hour, a.Version(), false)
	saw(a, "52:54:00:00:00:0a", "new", now)
	check("a new event", 0, a.Version(), true)
	poll(event.Stalled{MAC: "52:54:00:00:00:0a"})
	check("a stall that was just fetched", time.Second, a.Version(), false)
	check("a stall, before it goes stale", stallsEvery, a.Version(), true)
}

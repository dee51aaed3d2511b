package appliance

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func TestAnyNodeGetsARecordingFromAnAgentThatWaitsAtOne(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	inv := apitest.Server()
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: "52:54:00:00:00:01"}}
	code, err := s.claim(inv.NICs[0].MAC, netip.MustParseAddr("127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	var current atomic.Pointer[string] // after a lost upload, the agent records again
	reported := make(chan string, 10)
	a, err := agent.New(agent.Config{Trust: s.trust.Verifier(), Claim: code, Nodes: []string{s.servers[0].URL}, MAC: inv.NICs[0].MAC, IP: "10.77.0.9",
		Collect: func() wire.Inventory { return inv }, Installer: &fetching{}, Reported: func(id string) { reported <- id },
		Record: func(context.Context) ([]byte, error) {
			if file := current.Load(); file != nil {
				return []byte(*file), nil
			}
			return nil, errors.New("a serial number is left in it")
		}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	running.Go(func() {
		_, _ = a.Run(ctx) // ends with ctx
		close(reported)
	})
	id := <-reported

	for i, r := range s.recorders {
		file := strings.Repeat("a line of a recording\n", 20000*(i+1))
		current.Store(&file)
		if got, answered := r.Record(ctx, id); !answered || string(got.File) != file {
			t.Fatalf("node %d has got %d bytes of %d: %q", i, len(got.File), len(file), got.Refusal)
		}
	}
	current.Store(nil)
	if got, _ := s.recorders[1].Record(ctx, id); !strings.Contains(got.Refusal, "a serial number is left in it") {
		t.Errorf("the agent's refusal has become %+v", got)
	}
	current.Store(new(strings.Repeat("x", wire.MaxRecordingBytes+1)))
	if got, _ := s.recorders[2].Record(ctx, id); !strings.Contains(got.Refusal, "exceeds the limit") {
		t.Errorf("a file that is too large: %d bytes, %q", len(got.File), got.Refusal)
	}
}

package ui

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func numberedKey(n int) string {
	blob := append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), bytes.Repeat([]byte{byte(n)}, 32)...)
	return "ssh-ed25519 " + base64.StdEncoding.EncodeToString(blob)
}

// Each client adds a key and a machine of its own, and the first ones change a setting too.
func TestTwentyClientsLoseNoEditThroughALaggingNode(t *testing.T) {
	const editors = 20
	nodes, clients, _ := threeNodes(t)
	ctx, leader := t.Context(), nodes.Leader()
	lagging := nodes.Others(leader)[0]
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nodes.Nodes[leader].Propose(ctx, fleet.RaiseLevel{Level: fleet.Level}))
	for i := range editors {
		must(clients[leader].PutMachine(ctx, fmt.Sprint("m", i), types.MachineRecord{MACs: []string{order(i).TargetMAC}}))
	}
	web := types.Preset{Preset: fleet.Preset{Name: "web", Settings: fleet.Settings{Disk: "hdd"}}}
	must(clients[leader].PutPreset(ctx, web))
	must(clients[leader].PutPool(ctx, "lab", types.PoolChange{Machines: []string{}}))
	for _, c := range clients {
		nodes.Until("every node has the pool", func() bool {
			_, err := c.Pool(ctx, "lab")
			return err == nil
		})
	}

	// The lagging node misses these two edits until its clients have read from it, and stays slow afterwards.
	nodes.Isolate(lagging)
	nodes.Net.Throttle(consensustest.Name(lagging), 200_000)
	web.Disk = "ssd"
	must(clients[leader].PutPreset(ctx, web))
	must(clients[leader].PutPool(ctx, "lab", types.PoolChange{Machines: []string{}, LongestHours: 8}))

	settings := map[int]func(*fleet.Settings){
		0: func(s *fleet.Settings) { s.Names = "web-{01..40}" },
		1: func(s *fleet.Settings) { s.KeepRoot = true },
		2: func(s *fleet.Settings) { s.UserData = "#cloud-config\ntimezone: UTC\n" },
	}
	var editing, firstReads sync.WaitGroup
	var tries atomic.Int32
	reconnected := make(chan struct{})
	start := func(edit func(hasRead func()) error) {
		firstReads.Add(1)
		hasRead := sync.OnceFunc(func() {
			firstReads.Done()
			<-reconnected
		})
		editing.Go(func() {
			defer hasRead()
			err := client.RetryEdit(ctx, func() error {
				tries.Add(1)
				return edit(hasRead)
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	for i := range editors {
		c := clients[i%len(clients)]
		start(func(hasRead func()) error {
			p, err := c.Preset(ctx, "web")
			if err != nil {
				return err
			}
			hasRead()
			p.SSHKeys = append(p.SSHKeys, numberedKey(i))
			if change := settings[i]; change != nil {
				change(&p.Settings)
			}
			_, err = c.IfVersion(p.Version).PutPreset(ctx, p)
			return err
		})
		start(func(hasRead func()) error {
			p, err := c.Pool(ctx, "lab")
			if err != nil {
				return err
			}
			hasRead()
			change := types.PoolChange{LongestHours: p.LongestHours, Machines: []string{fmt.Sprint("m", i)}}
			for _, m := range p.Machines {
				change.Machines = append(change.Machines, m.ID)
			}
			_, err = c.IfVersion(p.Version).PutPool(ctx, "lab", change)
			return err
		})
	}
	firstReads.Wait()
	nodes.Net.Reconnect(consensustest.Name(lagging))
	close(reconnected)
	editing.Wait()
	t.Logf("%d edits took %d tries", 2*editors, tries.Load())

	for _, n := range nodes.Nodes {
		must(n.Propose(ctx, consensustest.Image())) // so that it has applied everything before
		n.View(func(st *fleet.State) {
			p, pool := st.Preset("web"), st.MachinePool("lab")
			for i := range editors {
				if !slices.Contains(p.SSHKeys, numberedKey(i)) {
					t.Errorf("the key of client %d is lost", i)
				}
			}
			if p.Disk != "ssd" || p.Names == "" || !p.KeepRoot || p.UserData == "" {
				t.Errorf("a setting is lost: disk %q, names %q, keep root %v, user data %q", p.Disk, p.Names, p.KeepRoot, p.UserData)
			}
			if len(pool.Machines) != editors || pool.Longest.Hours() != 8 {
				t.Errorf("the pool has %d of %d machines, and a limit of %v", len(pool.Machines), editors, pool.Longest)
			}
		})
	}
}

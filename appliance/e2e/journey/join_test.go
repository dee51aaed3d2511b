package journey

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Three hosts whose configuration says nothing about names or addresses become a cluster by the
// commands that lpmos node token prints.
func TestThePrintedCommandAddsANode(t *testing.T) {
	isolated(t, func() {
		s := &site{T: t, began: time.Now()}
		s.must(shell(`ip link set lo up; ip link add switch up type bridge`))
		for i := range 3 {
			h := s.newHost(i+1, thisBuild(t))
			s.must(os.WriteFile(h.config(), []byte("user: root\n"), 0o644))
			s.hosts = append(s.hosts, h)
		}
		first := s.hosts[0]
		first.start()
		if said := first.run("lpmos node token"); !strings.Contains(said, "warning: 127.0.0.1:4747 is a loopback address") {
			t.Fatalf("no warning about loopback:\n%s", said)
		}
		first.stop(syscall.SIGTERM)
		first.run(`echo "cluster_listen: 10.0.0.1:4747" >> etc/lpmos/lpmos.yaml`)
		first.start()

		for _, h := range s.hosts[1:] {
			command := first.run("lpmos node token 2>said; ! grep warning said")
			arguments, ok := strings.CutPrefix(strings.TrimSpace(command), "lpmos up ")
			if !ok {
				t.Fatalf("lpmos node token prints %q", command)
			}
			h.start(arguments)
		}
		s.awaitNodes("n1 10.0.0.1:4747", "n2 10.0.0.2:4747", "n3 10.0.0.3:4747")

		// A plain start keeps what was chosen, and the configuration overrides it.
		s.hosts[1].stop(syscall.SIGTERM)
		s.hosts[1].start()
		s.hosts[2].stop(syscall.SIGTERM)
		s.hosts[2].start("--name", "third")
		s.awaitNodes("n1 10.0.0.1:4747", "n2 10.0.0.2:4747", "third 10.0.0.3:4747")
	})
}

// awaitNodes waits until every node reaches exactly these voters, each given by name and address.
func (s *site) awaitNodes(want ...string) {
	s.Helper()
	for _, h := range s.hosts {
		s.await(h.name+" sees all nodes", func(ctx context.Context) error {
			v, err := h.Cluster(ctx)
			var got []string
			for _, m := range v.Members {
				if m.Reachable && m.Voter {
					got = append(got, m.Name+" "+m.Address)
				}
			}
			if err == nil && !slices.Equal(got, want) {
				return fmt.Errorf("it sees %q", got)
			}
			return err
		})
	}
}

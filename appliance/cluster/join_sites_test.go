package cluster

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus/peernet"
)

func TestAJoinThatStallsSuggestsTheMTU(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		closesAfter time.Duration
		hint        bool
	}{
		"the server gives up":       {5 * time.Second, true},
		"nothing ever arrives":      {time.Hour, true},
		"the server closes at once": {time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dial := func(context.Context, string, string) (net.Conn, error) {
					client, server := net.Pipe()
					go func() {
						_ = server.SetDeadline(time.Now().Add(tt.closesAfter))
						_, _ = io.Copy(io.Discard, server)
						_ = server.Close()
					}()
					return client, nil
				}
				j := join{to: "192.0.2.1:4747", listener: peernet.SimulatedPort{Dial: dial}, now: time.Now}
				_, err := j.ask(t.Context(), joinRequest{})
				if err == nil || strings.Contains(err.Error(), "MTU") != tt.hint {
					t.Errorf("got %v, want an error that mentions the MTU: %t", err, tt.hint)
				}
			})
		})
	}
}

func TestAJoiningNodeShowsTheWarningAboutQuorum(t *testing.T) {
	t.Parallel()
	n1 := mustEnter(t, memberConfig(t.TempDir(), "n1"), Invitation{})
	for _, tt := range []struct {
		name  string
		warns bool
	}{{"ams", false}, {"fra", true}} {
		cfg := memberConfig(t.TempDir(), tt.name)
		cfg.Region = tt.name
		var notes strings.Builder
		invitation := n1.invite(t)
		invitation.Notes = &notes
		command := "lpmos node demote " + tt.name
		logged := mustEnter(t, cfg, invitation).logged.has(command)
		if logged != tt.warns || strings.Contains(notes.String(), command) != tt.warns {
			t.Errorf("%s printed %q and logged a warning: %t; want a warning in both: %t", tt.name, notes.String(), logged, tt.warns)
		}
	}
}

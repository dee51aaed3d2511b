package appliance

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestARelayedInstallResumesDaysAfterItsNodeStopped(t *testing.T) {
	t.Parallel()
	r := newRelayRig(t)
	s := r.survey(1)
	s.kexec()
	writing, resume := make(chan struct{}), make(chan struct{})
	ended := s.runAgent(s.id, interrupted(func(context.Context, wire.Grant, agent.Source) error {
		close(writing)
		<-resume
		return nil
	}))
	s.await(wire.StatusInstalling)
	<-writing
	r.stop()
	r.skipped.Store(int64(72 * time.Hour))
	r.start(cluster.Invitation{})
	if relay := s.relay(); relay.Key != s.cmdline.RelayKey || !relay.Written || relay.Status != wire.StatusInstalling {
		t.Fatalf("a second run finds %+v", relay)
	}
	close(resume)
	r.check(<-ended)
	s.await(wire.StatusCompleted)

	up := types.FirstBootReport{Result: types.FirstBootUp, HostKeys: []string{"no key"}}
	if _, err := r.api.ReportFirstBoot(t.Context(), s.task, up); client.StatusOf(err) != http.StatusBadRequest {
		t.Errorf("an invalid host key gives %v", err)
	}
	up.HostKeys = []string{relayedHostKey}
	task, err := r.api.ReportFirstBoot(t.Context(), s.task, up)
	r.check(err)
	m, err := r.api.Machine(t.Context(), s.id)
	r.check(err)
	if task.CameUp == nil || m.AgentIP != s.ip || m.Login.Address != s.ip || !m.Login.KeysUnverified {
		t.Errorf("it came up as %+v, with the agent at %s and the login %+v", task.CameUp, m.AgentIP, m.Login)
	}
	if relay := s.relay(); relay.MachineID != "" {
		t.Errorf("after the end, a second run finds %+v", relay)
	}
}

func TestARelayedAgentTakesANewInstallAfterItsTaskEnded(t *testing.T) {
	t.Parallel()
	r := newRelayRig(t)
	for i, end := range []wire.Status{wire.StatusFailed, wire.StatusCancelled} {
		s := r.survey(i + 1)
		s.kexec()
		first := s.task
		ended := s.runAgent(s.id, interrupted(func(ctx context.Context, g wire.Grant, _ agent.Source) error {
			if g.TaskID != first {
				return nil
			}
			s.wiped.Store(true)
			if end == wire.StatusFailed {
				return errors.New("the disk has timed out")
			}
			_, err := r.api.CancelTask(ctx, first)
			return err
		}))
		s.await(end)
		testkit.Until(t, "the agent reports the wiped disk", func() bool {
			m, err := r.api.Machine(t.Context(), s.id)
			r.check(err)
			task, err := r.api.Task(t.Context(), first)
			r.check(err)
			return m.ReportedAt.After(task.FinishedAt)
		})
		if relay := s.relay(); relay.Key != s.cmdline.RelayKey || !relay.Written {
			t.Fatalf("a second run finds %+v", relay)
		}
		s.approve(false)
		r.check(<-ended)
		_, err := r.api.ReportFirstBoot(t.Context(), s.task, types.FirstBootReport{Result: types.FirstBootTimeout})
		r.check(err)
		if relay := s.relay(); !relay.TimedOut {
			t.Errorf("after a timeout, a second run finds %+v", relay)
		}
	}
}

func TestARelayedChunkMayBeCutOftenButNotBeWrong(t *testing.T) {
	t.Parallel()
	r := newRelayRig(t)
	for i, want := range []wire.Status{wire.StatusCompleted, wire.StatusFailed} {
		s := r.survey(i + 1)
		s.kexec()
		s.runAgent(s.id, interrupted(func(ctx context.Context, g wire.Grant, src agent.Source) error {
			bad := wire.BadChunk{URL: wire.PlainURL(wire.RelayNode) + "/chunk/0", Wrong: want == wire.StatusFailed}
			req := wire.NextRequest{TaskID: g.TaskID, Image: g.Plan.Image.Digest, Need: []int{0}, Bad: []wire.BadChunk{bad}}
			for range 5 {
				if _, err := src.Next(ctx, req); err != nil {
					return err
				}
			}
			return nil
		}))
		s.await(want)
	}
}

// overHTTPS returns a client of the dashboard's port, with a token that is named after its role.
func (r *relayRig) overHTTPS(role string) *client.Client {
	r.Helper()
	token, err := r.api.CreateAPIToken(r.Context(), types.NewAPIToken{Name: role, Role: role})
	r.check(err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	c, err := client.New(strings.Replace(r.dashboard, "http:", "https:", 1), &http.Client{Transport: transport})
	r.check(err)
	return c.With(client.Key{Token: token.Key})
}

func TestARelayedInstallOnAFollowerOverHTTPS(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	leader := newRelayRig(t)
	token, err := leader.api.NewToken(t.Context())
	leader.check(err)
	r := &relayRig{T: t, dir: t.TempDir()}
	r.api = client.AtTheNode(r.dir)
	r.start(cluster.Invitation{Token: token.Token, Address: token.Address, AnyName: true})
	r.api = r.overHTTPS("operator")
	s := r.survey(1)
	s.kexec()
	r.check(<-s.runAgent(s.id, interrupted(uninterrupted)))
	relays, err := leader.api.Relays(t.Context(), "")
	r.check(err)
	if len(relays) != 1 || relays[0].Key != s.cmdline.RelayKey || relays[0].Status != wire.StatusCompleted {
		t.Errorf("the leader lists %+v", relays)
	}
}

func TestRelayedStreamsAreLimitedToTheirUserAndMachine(t *testing.T) {
	t.Parallel()
	r := newRelayRig(t)
	refused := func(c *client.Client, machineID string, want int) {
		t.Helper()
		if _, err := c.RelayStream(t.Context(), machineID); client.StatusOf(err) != want {
			t.Errorf("a stream for %q gives %v, want status %d", machineID, err, want)
		}
	}
	one, other := r.survey(1), r.survey(2)
	refused(r.api, "m-unknown", http.StatusNotFound)
	refused(r.api, one.id, http.StatusConflict)
	one.kexec()
	other.kexec()
	refused(r.overHTTPS("viewer"), one.id, http.StatusForbidden)
	if err := <-one.runAgent(other.id, interrupted(uninterrupted)); !errors.Is(err, agent.ErrClaim) {
		t.Errorf("on another machine's relay, the agent ends with %v", err)
	}

	operator := r.overHTTPS("operator")
	for path, want := range map[string]int{"/kexec/amd64/kernel": http.StatusOK, "/api/v1/agent/report": http.StatusNotFound} {
		if got := r.statusOnStream(path); got != want {
			t.Errorf("without a machine, %s gives %d, want %d", path, got, want)
		}
	}
	for range 64 {
		_, err := operator.RelayStream(t.Context(), one.id)
		r.check(err)
	}
	refused(r.api, one.id, http.StatusTooManyRequests)

	r.check(r.api.RevokeAPIToken(t.Context(), "operator"))
	testkit.Until(t, "the streams of the revoked token are closed", func() bool {
		_, err := r.api.RelayStream(t.Context(), one.id)
		return err == nil
	})
}

func (r *relayRig) statusOnStream(path string) int {
	r.Helper()
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext:     func(context.Context, string, string) (net.Conn, error) { return r.api.RelayStream(r.Context(), "") },
	}
	res, err := (&http.Client{Transport: transport}).Get(wire.RelayNode + path)
	r.check(err)
	r.check(res.Body.Close())
	return res.StatusCode
}

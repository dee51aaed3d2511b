package console

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
)

// site is the nodes a, b and c and a machine that echoes, in fake time.
type site struct {
	*testing.T
	hubs map[string]*Hub

	mu               sync.Mutex
	leader, settings string
	refusal          error
	logins, open     int
	machine          net.Conn
}

func inSite(t *testing.T, test func(*site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, hubs: map[string]*Hub{}, leader: "a", settings: "bmc"}
		for _, id := range []string{"a", "b", "c"} {
			s.hubs[id] = New(member{s, id}, s)
			t.Cleanup(s.hubs[id].Close)
		}
		test(s)
	})
}

func (s *site) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *site) Settings(string) (settings string) {
	s.locked(func() { settings = s.settings })
	return settings
}

func (s *site) Console(context.Context, string) (io.ReadWriteCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logins++; s.refusal != nil {
		return nil, s.refusal
	}
	ours, theirs := net.Pipe()
	s.machine = theirs
	s.open++
	go func() {
		_, _ = io.Copy(theirs, io.MultiReader(strings.NewReader("\x1b]0;title\a>"), theirs))
		s.locked(func() { s.open-- })
	}()
	return ours, nil
}

func (s *site) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.hubs[r.URL.Host].ServeHTTP(w, r)
	return w.Result(), nil
}

type member struct {
	*site
	id string
}

func (m member) ID() string  { return m.id }
func (m member) Leads() bool { return m.Status().Leader == m.id }

func (m member) Status() (st roster.Status) {
	m.locked(func() { st.Leader = m.leader })
	for id := range m.hubs {
		st.Members = append(st.Members, roster.Member{ID: id, Reachable: true})
	}
	return st
}

func (m member) Call(id string) (*http.Client, string, error) {
	return &http.Client{Transport: m.site}, "http://" + id, nil
}

// after lets time pass, and checks how often the BMC was logged in to and how many sessions it has.
func (s *site) after(d time.Duration, logins, open int) {
	s.Helper()
	time.Sleep(d)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logins != logins || s.open != open {
		s.Fatalf("%d logins and %d sessions, want %d and %d", s.logins, s.open, logins, open)
	}
}

// watch returns a check of all output so far, and of the last status.
func (s *site) watch(ctx context.Context, node string, req types.ConsoleRequest) func(output, status string) {
	var seen types.ConsoleFrame
	req.MachineID = "m"
	go func() {
		_ = s.hubs[node].Watch(ctx, req, func(f types.ConsoleFrame) error {
			s.locked(func() { seen.ConsoleStatus, seen.Output = f.ConsoleStatus, seen.Output+f.Output })
			return nil
		})
	}()
	synctest.Wait()
	return func(output, status string) {
		s.Helper()
		synctest.Wait()
		s.mu.Lock()
		defer s.mu.Unlock()
		if seen.Output != output || !strings.Contains(seen.Text, status) {
			s.Fatalf("the viewer at %s has %+v, want %q and %q", node, seen, output, status)
		}
	}
}

func TestViewersOnAllNodesShareOneSession(t *testing.T) {
	inSite(t, func(s *site) {
		ctx, leave := context.WithCancel(s.Context())
		go func() { // never reads
			_ = s.hubs["a"].Watch(ctx, types.ConsoleRequest{MachineID: "m"}, func(types.ConsoleFrame) error { <-ctx.Done(); return nil })
		}()
		a, b := s.watch(ctx, "a", types.ConsoleRequest{}), s.watch(ctx, "b", types.ConsoleRequest{})
		if err := s.hubs["b"].Type(ctx, "m", []byte("ls")); err != nil {
			s.Fatal(err)
		}
		a(">ls", "Connected")
		b(">ls", "Connected")
		s.watch(ctx, "c", types.ConsoleRequest{})(">ls", "Connected")
		s.after(time.Minute, 1, 1)
		leave()
		s.after(lingerTime+pauseTime, 1, 0)
		if s.hubs["b"].Type(s.Context(), "m", []byte("x")) == nil {
			s.Error("keys were lost without a word")
		}
	})
}

func TestAViewerOutlastsConnectionsAndLeaders(t *testing.T) {
	inSite(t, func(s *site) {
		sees := s.watch(s.Context(), "c", types.ConsoleRequest{})
		s.machine.Close()
		sees(">", "The BMC closed the console. Retrying.")
		s.after(5*time.Second, 2, 1)
		s.locked(func() { s.leader = "" })
		s.after(5*time.Second, 2, 0)
		sees(">>", "no leader")
		s.locked(func() { s.leader = "b" })
		s.after(5*time.Second, 3, 1)
		sees(">>>", "Connected")
		s.locked(func() { s.settings = "" })
		s.after(5*time.Second, 3, 0)
		sees(">>>", "agent")
	})
}

func TestARefusedPasswordIsNotTriedAgain(t *testing.T) {
	inSite(t, func(s *site) {
		s.refusal = &bmc.Error{Kind: bmc.KindPassword, Text: "the BMC refused the password", Hint: "Set another."}
		sees := s.watch(s.Context(), "b", types.ConsoleRequest{})
		s.after(5*time.Minute, 1, 0)
		sees("", "The BMC refused the password. Set another.")
		s.locked(func() { s.refusal, s.settings = nil, "new password" })
		s.after(5*time.Second, 2, 1)
	})
}

func TestABootIsRecordedForLater(t *testing.T) {
	inSite(t, func(s *site) {
		s.hubs["a"].RecordBoot("m")
		s.after(time.Minute, 1, 1)
		s.hubs["a"].Yield("m")
		s.after(yieldTime/2, 1, 0)
		s.after(bootTime, 2, 0)
		s.locked(func() { s.leader = "b" })
		s.watch(s.Context(), "c", types.ConsoleRequest{Dump: true})(">>", "Not connected")
		s.after(0, 2, 0)
	})
}

func TestABootThatCannotBeRecordedSaysWhy(t *testing.T) {
	for logins, refusal := range map[int]*bmc.Error{
		1:              {Kind: bmc.KindRefused, Text: "its IPMI is off", Hint: "Switch it on.", Lasting: true},
		unwatchedTries: {Kind: bmc.KindUnreachable, Text: "its IPMI is silent", Hint: "Switch it on."},
	} {
		t.Run(refusal.Text, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.refusal = refusal
				s.hubs["a"].RecordBoot("m")
				for _, d := range []time.Duration{bootTime / 2, bootTime} {
					s.after(d, logins, 0)
					s.watch(s.Context(), "c", types.ConsoleRequest{Dump: true})("", sentence(refusal))
				}
				s.locked(func() { s.refusal = nil })
				s.watch(s.Context(), "c", types.ConsoleRequest{})(">", "Connected")
			})
		})
	}
}

func TestAViewerKeepsTheTriesGoing(t *testing.T) {
	inSite(t, func(s *site) {
		s.refusal = &bmc.Error{Kind: bmc.KindUnreachable, Text: "the BMC is silent"}
		s.hubs["a"].RecordBoot("m")
		s.after(time.Minute, unwatchedTries, 0)
		sees := s.watch(s.Context(), "c", types.ConsoleRequest{})
		time.Sleep(5 * time.Minute)
		s.locked(func() { s.refusal = nil })
		time.Sleep(longestPause)
		sees(">", "Connected")
	})
}

func TestBootsLeaveRoomForPeople(t *testing.T) {
	inSite(t, func(s *site) {
		for i := range maxSessions {
			s.hubs["a"].RecordBoot(strconv.Itoa(i))
		}
		s.after(0, maxUnwatched, maxUnwatched)
		s.watch(s.Context(), "b", types.ConsoleRequest{})(">", "Connected")
	})
}

func TestTheAgentsLogFollowsTheAgent(t *testing.T) {
	inSite(t, func(s *site) {
		sees := s.watch(s.Context(), "a", types.ConsoleRequest{Agent: true})
		sees("", "No agent log yet")
		for _, node := range []string{"b", "c", "b"} {
			s.hubs[node].AgentLines("m", []string{node + "\x1b]52;c;eA==\a"})
			s.after(5*time.Second, 0, 0)
		}
		sees("b\r\nc\r\nb\r\n", "read-only")
	})
}

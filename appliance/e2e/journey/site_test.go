package journey

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// sitePatience limits each wait at a site, where nothing is emulated.
const sitePatience = testkit.Patience

// site is three hosts on one switch, set up as docs/install.md says. Unlike a rack's nodes, they
// can change their binary, their address and their disk.
type site struct {
	*testing.T
	hosts []*host
	began time.Time
}

// host is a network namespace, a directory that stands for its root, and at most one node.
type host struct {
	*client.Client
	s              *site
	name, root, ip string
	network        testkit.Network
	end            func(syscall.Signal) // nil while no node runs
}

// isolated runs the test again in a process with its own network, and calls f there. Simulated
// machines need that network on every thread.
func isolated(t *testing.T, f func()) {
	testkit.Need(t, "ip", "nsenter")
	// The first process makes these, because the second reaches no mirror.
	thisBuild(t)
	tinyImage(t)
	if !testkit.RanApart(t) {
		f()
	}
}

// newSite returns a cluster of three voters that run this binary and hold the image tiny.
func newSite(t *testing.T, binary string) *site {
	s := &site{T: t, began: time.Now()}
	s.must(shell(`ip link set lo up; ip link add switch up type bridge
		ip link add eth0 up type veth peer name fleet; ip link set fleet master switch up
		ip addr add 10.0.0.250/24 dev eth0`))
	for i := range 3 {
		s.hosts = append(s.hosts, s.newHost(i+1, binary))
	}
	first := s.hosts[0]
	first.start()
	for _, h := range s.hosts[1:] {
		h.join(first)
	}
	first.run("lpmos policy set --second-approver never --cap 1000; lpmos image import --name tiny " + tinyImage(t))
	s.whole()
	return s
}

const hostConfig = `name: %s
data_dir: %s
user: root
cluster_listen: %s:4747
interfaces:
  - {name: eth0, mode: dhcp, range: 10.0.0.100-10.0.0.240}
`

func (s *site) newHost(n int, binary string) *host {
	h := &host{s: s, name: fmt.Sprint("n", n), ip: fmt.Sprint("10.0.0.", n), root: s.TempDir(), network: testkit.NewNetwork(s)}
	h.Client = client.AtTheNode(h.dataDir())
	s.Cleanup(func() {
		h.stop(syscall.SIGKILL)
		if log, err := os.ReadFile(h.root + "/log"); err == nil && s.Failed() {
			s.Logf("the end of the log of %s:\n%s", h.name, printable(log[max(0, len(log)-6000):]))
		}
	})
	s.must(shell(`ip link add "$1" up master switch type veth peer name eth0 netns "$2"`, h.name, h.network.PID))
	h.run("mkdir -p etc/lpmos usr/local/bin var/lib; ip link set lo up; ip link set eth0 up; ip addr add " + h.ip + "/24 dev eth0")
	s.must(os.WriteFile(h.config(), fmt.Appendf(nil, hostConfig, h.name, h.dataDir(), h.ip), 0o644))
	h.use(binary)
	return h
}

func shell(script string, args ...string) error {
	if out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return nil
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) say(format string, args ...any) {
	s.Helper()
	s.Logf("%5.1f s  %s", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// await repeats f until it succeeds.
func (s *site) await(what string, f func(context.Context) error) {
	s.Helper()
	var err error
	wait := testkit.Wait{Every: 200 * time.Millisecond, Explain: func() string { return err.Error() }}
	wait.Until(s, what, func() bool {
		ctx, cancel := context.WithTimeout(s.Context(), sitePatience)
		defer cancel()
		err = f(ctx)
		if err != nil && s.Failed() {
			s.Fatalf("gave up waiting until %s: %v", what, err)
		}
		return err == nil
	})
}

// pause reports whether the time passed before ctx ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// whole waits until every node sees three healthy voters with the image, so that any may be lost.
func (s *site) whole() {
	s.Helper()
	for _, h := range s.hosts {
		s.await(h.name+" sees a whole cluster", func(ctx context.Context) error {
			v, err := h.Cluster(ctx)
			if err == nil && (v.Leader == "" || v.Problem != "" || len(v.Members) != 3 || slices.ContainsFunc(v.Members, unready)) {
				return fmt.Errorf("it sees %+v", v)
			}
			return err
		})
	}
}

func unready(m types.Member) bool {
	for _, image := range m.Described.Images {
		if image.Total == 0 || image.Have < image.Total {
			return true
		}
	}
	return !m.Reachable || !m.Voter || m.Problem != "" || len(m.Described.Images) == 0
}

// displayText matches the description after an audit record's hash. It is not stored, and each version words it differently.
var displayText = regexp.MustCompile(`(,"hash":"[0-9a-f]{64}"),"what":.*`)

// sameAudit checks that all nodes arrive at one audit, and that each can verify it.
func (s *site) sameAudit() {
	s.Helper()
	s.await("all nodes have the same audit", func(ctx context.Context) error {
		var audit string
		for i, h := range s.hosts {
			var b strings.Builder
			if err := h.ExportAudit(ctx, &b); err != nil {
				return err
			}
			records := displayText.ReplaceAllString(b.String(), "$1}")
			if i > 0 && records != audit {
				return fmt.Errorf("that of %s differs from that of n1", h.name)
			}
			audit = records
		}
		return nil
	})
	for _, h := range s.hosts {
		h.run("lpmos audit export --force audit; lpmos audit verify audit")
	}
}

// sameDigest checks that all nodes arrive at one state. Nodes compare their digests only with nodes of
// their own version, so this compares their backups.
func (s *site) sameDigest() {
	s.Helper()
	s.await("all nodes have the same state", func(ctx context.Context) error {
		var digests []string
		var firstIndex uint64
		for _, h := range s.hosts {
			var b bytes.Buffer
			if err := h.Backup(ctx, &b); err != nil {
				return err
			}
			_, state, err := backup.ReadPlain(bytes.NewReader(b.Bytes()))
			if err != nil {
				return err
			}
			if firstIndex == 0 {
				firstIndex = state.Index()
			}
			digest, err := digestWithoutBackups(state, firstIndex)
			if err != nil {
				return err
			}
			digests = append(digests, digest)
		}
		if len(slices.Compact(slices.Clone(digests))) > 1 {
			return fmt.Errorf("their digests are %v", digests)
		}
		s.say("all nodes have digest %.12s", digests[0])
		return nil
	})
}

func (h *host) dataDir() string { return h.root + "/var/lib/lpmos" }
func (h *host) config() string  { return h.root + "/etc/lpmos/lpmos.yaml" }

// use makes binary the host's lpmos.
func (h *host) use(binary string) {
	h.s.must(shell(`ln -sf "$1" "$2"/usr/local/bin/lpmos`, binary, h.root))
}

func (h *host) command(script string) *exec.Cmd {
	cmd := h.network.Command("sh", "-ec", script)
	cmd.Dir = h.root
	cmd.Env = []string{"PATH=" + h.root + "/usr/local/bin:" + os.Getenv("PATH"), "HOME=" + h.root,
		"LPMOS_CONFIG=" + h.config(), "LPMOS_DATA_DIR=" + h.dataDir()}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// try runs a shell script on the host.
func (h *host) try(script string) (string, error) {
	out, err := h.command(script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s# %s: %w\n%s", h.name, script, err, out)
	}
	return string(out), err
}

func (h *host) run(script string) string {
	h.s.Helper()
	out, err := h.try(script)
	h.s.must(err)
	return out
}

// start runs lpmos up and waits until it answers.
func (h *host) start(args ...string) {
	h.s.Helper()
	h.launch(args...)
	h.awaitAnswer()
}

// launch runs lpmos up. The test fails if it ever ends by itself.
func (h *host) launch(args ...string) {
	h.s.Helper()
	cmd := h.command("exec lpmos up " + strings.Join(args, " ") + " >>log 2>&1")
	h.s.must(cmd.Start())
	var asked atomic.Bool
	var gone sync.WaitGroup
	gone.Go(func() {
		if err := cmd.Wait(); !asked.Load() {
			h.s.Errorf("%s ended by itself: %v", h.name, err)
		}
	})
	h.end = func(signal syscall.Signal) {
		asked.Store(true)
		_ = cmd.Process.Signal(signal) // an early end is reported above
		defer time.AfterFunc(sitePatience, func() { _ = cmd.Process.Kill() }).Stop()
		gone.Wait()
		if signal != syscall.SIGKILL && !cmd.ProcessState.Success() {
			h.s.Errorf("%s did not stop cleanly: %v", h.name, cmd.ProcessState)
		}
	}
}

func (h *host) awaitAnswer() {
	h.s.Helper()
	h.s.await(h.name+" answers", func(ctx context.Context) error {
		_, err := h.Cluster(ctx)
		return err
	})
}

func (h *host) stop(signal syscall.Signal) {
	if h.end != nil {
		h.end(signal)
		h.end = nil
	}
}

func (h *host) join(member *host) {
	h.s.Helper()
	var token types.JoinToken
	h.s.await(member.name+" gives a join token", func(ctx context.Context) (err error) {
		token, err = member.NewToken(ctx)
		return err
	})
	h.start("--join", token.Token, token.Address)
}

// lead makes the host's node the leader.
func (h *host) lead() {
	h.s.Helper()
	h.s.await(h.name+" leads", func(ctx context.Context) error {
		v, err := h.Cluster(ctx)
		if err != nil || v.Leader == v.Node {
			return err
		}
		return cmp.Or(h.Transfer(ctx, v.Node), errors.New("another node leads"))
	})
}

//go:build linux

package hostcmd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// fakeServiceHost has a systemctl that runs the node in this process.
type fakeServiceHost struct {
	t       *testing.T
	file    string
	node    *client.Client
	verbs   []string
	running bool
}

func newFakeServiceHost(t *testing.T) *fakeServiceHost {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	h := &fakeServiceHost{t: t, file: filepath.Join(dir, "lpmos.yaml"), node: client.AtTheNode(data)}
	// The node needs the same port when it joins and when it starts. Holding that port on another loopback address
	// keeps other tests from getting it in between.
	reserved, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = reserved.Close() })
	port := reserved.Addr().(*net.TCPAddr).Port
	text := fmt.Sprintf("data_dir: %s\nuser: '%d'\nlisten: 127.0.0.1:0\ncluster_listen: 127.0.47.47:%d\nelection_timeout: 3s\n",
		data, os.Geteuid(), port)
	if err := os.WriteFile(h.file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *fakeServiceHost) systemctl(ctx context.Context, verb string) error {
	h.verbs = append(h.verbs, verb)
	if verb == "enable" || h.running {
		return nil
	}
	cfg, _, err := config.Load(h.file, serviceEnv, nil)
	if err != nil {
		return err
	}
	h.running = true
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- appliance.Run(h.t.Context(), cfg, "test", slog.New(slog.DiscardHandler), nil, appliance.Welcome{})
	}()
	h.t.Cleanup(func() { <-ended }) //nolint:errcheck // only its end matters, and staticcheck refuses _ = <-
	ctx, cancel := context.WithTimeout(ctx, testkit.Patience)
	defer cancel()
	for {
		if _, err := h.node.Cluster(ctx); err == nil {
			return nil
		}
		select {
		case err := <-ended:
			return fmt.Errorf("the node stopped: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// join runs lpmos setup --join without a terminal, and checks its output and its calls of systemctl.
func (h *fakeServiceHost) join(token types.JoinToken, network, want string, wantVerbs ...string) {
	h.t.Helper()
	j := serviceJoin{token: "-", interfaces: strings.Fields(network), systemctl: h.systemctl}
	cmd := &cobra.Command{RunE: func(cmd *cobra.Command, _ []string) error { return j.run(cmd, token.Address) }}
	cmd.Flags().String("config", "", "")
	cmd.SetArgs([]string{"--config", h.file})
	var out strings.Builder
	cmd.SetIn(strings.NewReader(token.Token + "\n"))
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	h.verbs = nil
	err := cmd.ExecuteContext(h.t.Context())
	if !strings.Contains(out.String(), want) || !slices.Equal(h.verbs, wantVerbs) {
		h.t.Fatalf("got systemctl %v and:\n%s\nwant systemctl %v and %q", h.verbs, &out, wantVerbs, want)
	}
	if wantFailure := len(wantVerbs) == 0; (err != nil) != wantFailure {
		h.t.Fatalf("got error %v, want failure: %t", err, wantFailure)
	}
}

func tokenOfNewCluster(t *testing.T) types.JoinToken {
	first := newFakeServiceHost(t)
	if err := first.systemctl(t.Context(), "start"); err != nil {
		t.Fatal(err)
	}
	token, err := first.node.NewToken(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestSetupJoinsAndStartsTheService(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three nodes")
	}
	t.Parallel()
	token := tokenOfNewCluster(t)
	other := tokenOfNewCluster(t)
	h := newFakeServiceHost(t)

	// None of these failures uses the token.
	h.join(token, "", "not a terminal")
	h.join(token, "nosuchnic0,mode=proxy", "nosuchnic0")
	h.join(types.JoinToken{Token: "hello", Address: token.Address}, "none", "token")
	h.join(types.JoinToken{Token: token.Token, Address: other.Address}, "none", "cannot join the node at")

	h.join(token, "none", "is running in the cluster", "enable", "restart")
	h.join(token, "none", "already joined", "enable", "start")
	h.join(token, "", "already joined", "enable", "start")
	h.join(token, "nosuchnic0,mode=proxy", "differs from the interfaces")
	h.join(other, "none", "token is for another cluster")
	newFakeServiceHost(t).join(token, "none", "already used")
}

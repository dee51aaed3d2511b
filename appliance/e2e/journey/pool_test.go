//go:build system

package journey

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// lendingRack starts simulated machines with BMCs and small disks, and waits until all are known to be on.
func lendingRack(t *testing.T, layout lab.Options, machines int, simFlags ...string) *rack {
	layout.Simulated = true
	r := newRack(t, layout)
	r.everyNodeHolds("tiny")
	r.run(r.lpmos("policy", "set", "--second-approver", "cap", "--cap", "10"))
	r.startFleet(append(withDefault(simFlags, "--disks", "ssd:99M"), "--machines", fmt.Sprint(machines))...)
	r.awaitMatches("state=discovered power=on", machines)
	return r
}

func (r *rack) matches(filter string) []types.Machine {
	var list types.MachineList
	r.call("GET", "/api/v1/machines?select="+url.QueryEscape(filter), nil, &list)
	return list.Machines
}

func (r *rack) awaitMatches(filter string, n int) {
	r.t.Helper()
	r.await(fmt.Sprint(n, " machines match ", filter), func() bool { return len(r.matches(filter)) == n })
}

func (r *rack) addPool(machines int) {
	r.run(r.lpmos("pool", "add", "lab", "--select", "*"))
	r.run(r.lpmos("pool", "approve", "lab", "--over-cap", "--confirm", fmt.Sprint(machines)))
}

func (r *rack) token(name, role string) string {
	var token types.CreatedAPIToken
	status, text := r.call("POST", "/api/v1/tokens", types.NewAPIToken{Name: name, Role: role}, &token)
	if token.Key == "" {
		r.t.Fatal(status, text)
	}
	return token.Key
}

// lpmosAs is a command of a token's owner.
func (r *rack) lpmosAs(token string, args ...string) *exec.Cmd {
	cmd := r.lpmos(args...)
	cmd.Env = append(os.Environ(), "LPMOS_NODE="+r.well().URL, "LPMOS_TOKEN="+token)
	return cmd
}

// expect runs a command that has to end with that code, and to say each of the texts.
func (r *rack) expect(cmd *exec.Cmd, code int, texts ...string) {
	r.t.Helper()
	out, _ := cmd.CombinedOutput()
	r.t.Logf("%q\n%s", cmd.Args[1:], out)
	if got := cmd.ProcessState.ExitCode(); got != code {
		r.t.Errorf("its exit code is %d, not %d", got, code)
	}
	for _, text := range texts {
		if !strings.Contains(string(out), text) {
			r.t.Errorf("it did not say %q", text)
		}
	}
}

//tier:no-qemu
func TestAPoolOnTheCommandLine(t *testing.T) { poolOnTheCommandLine(t, oneNode) }

//tier:no-qemu
func TestAPoolOnTheCommandLineAcrossSites(t *testing.T) { poolOnTheCommandLine(t, threeSites) }

func poolOnTheCommandLine(t *testing.T, layout lab.Options) {
	t.Parallel()
	r := lendingRack(t, layout, 3)
	r.addPool(3)
	r.run(r.lpmos("policy", "set", "--second-approver", "always"))
	r.run(r.lpmos("preset", "add", "web", "--image", "tiny", "--names", "web-{1..9}"))
	file := filepath.Join(t.TempDir(), "site.yaml")
	exported, err := r.lpmos("export").Output()
	r.do(errors.Join(err, os.WriteFile(file, exported, 0o600)))
	red, blue := r.token("red", "holder"), r.token("blue", "operator")

	take := []string{"machine", "allocate", "--count", "2", "--for", "load tests", "--until", "3d", "--preset", "web", "--wait", "--request-id", "job-1"}
	r.expect(r.lpmosAs(red, take...), 0, "web-1", "web-2", "ssh ")
	installed := r.matches("web-1")[0].TaskID
	r.expect(r.lpmosAs(red, take...), 0, "you already had 2 machines", "web-2")
	r.expect(r.lpmosAs(blue, take...), 5, "1 free machine", "web-1, web-2: allocated to group red, expires in about")
	r.expect(r.lpmosAs(blue, "machine", "erase", "web-1", "--method", "clear", "--restart", "--confirm", "1"), 1, `allocated to group red for "load tests"`)
	r.expect(r.lpmosAs(blue, "machine", "list", "holder=red"), 0, "load tests")
	r.run(r.lpmos("apply", "-f", file))
	if now := r.matches("web-1"); len(now) != 1 || now[0].TaskID != installed {
		t.Errorf("a repeat, a stranger or the site has changed web-1: %+v", now)
	}

	r.expect(r.lpmosAs(red, "reinstall", "web-1", "web-2", "--restart", "--erase-data", "--at-a-time", "1", "--confirm", "2", "--wait"), 0, "1 machine at a time", "HOLDER")
	r.expect(r.lpmosAs(red, "machine", "return", "web-1", "--confirm", "1", "--wait"), 0, r.simName(0), "free in pool lab")
	r.expect(r.lpmosAs(red, "machine", "extend", "web-2", "--until", "4s"), 0)
	r.awaitMatches("is:free", 3)
	r.expect(r.lpmos("audit", "--search", "web-2"), 0, "will be erased at", "to group red expired")
	r.expect(r.lpmos("pool", "show", "lab"), 0, r.simName(1))
}

//tier:no-qemu
func TestAPoolInTheBrowser(t *testing.T) {
	t.Parallel()
	needBrowser(t)
	r := lendingRack(t, oneNode, 3)
	testkit.Guests(t, 1) // the browser
	args := []string{"pools.mjs", filepath.Join(repository(t), "build/screenshots")}
	for _, user := range []types.NewUser{{Name: "anna", Role: "admin"}, {Name: "hana", Role: "holder"}} {
		user.Password = "four quite random words"
		var code types.SignInCode
		r.call("POST", "/api/v1/users", user, nil)
		r.call("POST", "/api/v1/login-links", types.LinkFor{User: user.Name}, &code)
		args = append(args, client.LoginLink(r.well().URL, code.Code))
	}
	browser := browserScript(t, args...)
	browser.Stdout, browser.Stderr = testWriter{t}, testWriter{t}
	r.do(browser.Run())
}

//tier:no-qemu
func TestFiftyClientsShareAPoolOfTwenty(t *testing.T) { fiftyShareTwenty(t, oneNetwork) }

//tier:no-qemu
func TestFiftyClientsShareAPoolOfTwentyAcrossSites(t *testing.T) { fiftyShareTwenty(t, threeSites) }

func fiftyShareTwenty(t *testing.T, layout lab.Options) {
	t.Parallel()
	r := lendingRack(t, layout, 20)
	r.addPool(20)
	tokens := make([]string, 50)
	for i := range tokens {
		tokens[i] = r.token(fmt.Sprint("team-", i), "holder")
	}
	leader, won := r.leader(), make([]string, len(tokens))
	killLeader := sync.OnceValue(func() error { return r.c.KillNode(r.ctx, leader, false) })
	var clients sync.WaitGroup
	var repeats atomic.Int64
	together := make(chan struct{}, 10) // so that the pool is not empty before the leader is gone
	for i, token := range tokens {
		clients.Go(func() {
			together <- struct{}{}
			defer func() { <-together }()
			for try := i; try < i+100; try++ {
				node, _ := client.New(r.Nodes()[try%3].URL, nil)
				ctx, cancel := context.WithTimeout(r.ctx, 3*time.Second) // the lab keeps the port of a dead node open
				got, err := node.With(client.Key{Token: token}).Allocate(ctx, "lab", types.AllocationRequest{Count: 1, Purpose: "a race", Key: "race"})
				cancel()
				if err == nil {
					won[i] = got.Machines[0].ID
					_ = killLeader()
				}
				if err == nil || client.StatusOf(err) == http.StatusConflict {
					return
				}
				repeats.Add(1)
				_ = plain.Sleep(r.ctx, 100*time.Millisecond)
			}
			t.Errorf("client %d got no answer", i)
		})
	}
	clients.Wait()
	r.do(killLeader())
	r.awaitMatches("is:held", 20)
	for _, m := range r.matches("is:held") {
		if want := fmt.Sprint("team-", slices.Index(won, m.ID)); m.Pool.Held().Holder.Name != want {
			t.Errorf("%s is held by %s, and %s was told so", m.Name, m.Pool.Held().Holder, want)
		}
	}
	winners := len(slices.DeleteFunc(won, func(id string) bool { return id == "" }))
	t.Logf("%d clients won; %d requests were repeated", winners, repeats.Load())
	if winners != 20 || repeats.Load() == 0 {
		t.Error("want twenty winners, and requests that met the lost leader")
	}
}

//tier:no-qemu
func TestTwentyRollPastALostLeader(t *testing.T) { twentyRoll(t, oneNetwork) }

//tier:no-qemu
func TestTwentyRollPastALostLeaderAcrossSites(t *testing.T) { twentyRoll(t, threeSites) }

func twentyRoll(t *testing.T, layout lab.Options) {
	t.Parallel()
	r := lendingRack(t, layout, 20)
	r.run(r.lpmos("install", "--select", "*", "--over-cap", "--confirm", "20", "--wait"))
	r.run(r.lpmos("reinstall", "--select", "*", "--restart", "--erase-data", "--at-a-time", "2", "--over-cap", "--confirm", "20"))
	killLeader := sync.OnceFunc(func() {
		r.do(r.c.KillNode(r.ctx, r.leader(), true))
		r.leadElsewhere()
	})
	mostDown := 0
	r.await("the roll is done", func() bool {
		// The BMCs are asked first, so that a round that begins between the two questions is not counted too early.
		stopped := len(slices.DeleteFunc(r.bmcs(), func(b lab.BMCState) bool { return b.Shutdowns+b.PowerOffs == 0 }))
		var all types.BatchList
		r.call("GET", "/api/v1/batches", nil, &all)
		if len(all.Batches) < 2 {
			return false
		}
		b := all.Batches[0]
		if b.Roll.Paused {
			t.Fatal(b.Text)
		}
		mostDown = max(mostDown, stopped-b.Up)
		if stopped >= 7 {
			killLeader()
		}
		return b.Up == 20
	})
	if mostDown != 2 {
		t.Errorf("%d machines were down together", mostDown)
	}
}

package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// raftCluster puts commands through the log of a real node, whose entries carry the plans.
type raftCluster struct {
	api.Cluster
	node *consensus.Node
}

func (c raftCluster) View(f func(*fleet.State)) { c.node.View(f) }

func (c raftCluster) Propose(ctx context.Context, body fleet.Body) (any, error) {
	return c.node.Propose(ctx, body)
}

// withFullBatch returns the API of a node at which as many machines wait as a batch can have.
func withFullBatch(b *testing.B) (*api.Server, *consensus.Node) {
	node := consensustest.Node(b)
	do := func(body fleet.Body) any {
		report := body.(fleet.ReportMachine)
		report.Inventory.Version = wire.InventoryVersion // or the old planner would answer
		return consensustest.Propose[any](b, node, report)
	}
	for _, body := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, consensustest.Image(), consensustest.OneWord()} {
		if _, err := node.Propose(b.Context(), body); err != nil {
			b.Fatal(err)
		}
	}
	for n := range fleet.MaxBatch {
		consensustest.Server(n, do)
	}
	cfg := apitest.NewNode().Config()
	cfg.Cluster, cfg.Now = raftCluster{cfg.Cluster, node}, time.Now
	server, err := api.New(cfg)
	if err != nil {
		b.Fatal(err)
	}
	return server, node
}

// BenchmarkBatch reviews and approves the install of 1,000 machines.
func BenchmarkBatch(b *testing.B) { reviewAndApprove(b, `"settings":{"image":"debian-12"}`) }

// BenchmarkInstallers is BenchmarkBatch with a kickstart file of 5 kB instead of an image.
func BenchmarkInstallers(b *testing.B) {
	kickstart := "ignoredisk --only-use={{disk}}\nrootpw --iscrypted $6$salt$hash\n{{keys:kickstart}}\n%post\n" +
		strings.Repeat("echo 'a line of a post-install script' >> /etc/motd\n", 100) + "curl -X POST {{up}}\n%end\n"
	profile := fleet.Profile{Name: "ks", Kind: fleet.ProfileKernel, Erases: true, Args: "inst.ks={{answers}}ks.cfg",
		Kernel:  &fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("c", 64), SizeBytes: 1},
		Answers: []fleet.AnswerFile{{Name: "ks.cfg", Text: kickstart}}}
	reviewAndApprove(b, `"settings":{"profile":"ks"}`, fleet.PutProfile{Profile: profile})
}

func reviewAndApprove(b *testing.B, settings string, setup ...fleet.Body) {
	var reviewing time.Duration
	for range b.N {
		b.StopTimer()
		server, node := withFullBatch(b)
		for _, body := range setup {
			consensustest.Propose[any](b, node, body)
		}
		b.StartTimer()
		began := time.Now()
		answer := call(server, "POST", "/api/v1/batches/plan", `{"select":"*",`+settings+`}`)
		reviewing += time.Since(began)
		b.StopTimer()
		var review struct {
			Machines []struct {
				MachineID    string `json:"machine_id"`
				Hostname     string `json:"hostname"`
				PlanHash     string `json:"plan_hash"`
				SettingsHash string `json:"settings_hash"`
				HasData      bool   `json:"has_data"`
			}
		}
		if err := json.Unmarshal(answer.Body.Bytes(), &review); err != nil || len(review.Machines) != fleet.MaxBatch {
			b.Fatalf("the review: %.300s (%v)", answer.Body, err)
		}
		plans, _ := json.Marshal(review.Machines)
		approval := fmt.Sprintf(`{"plans":%s,"confirm":%d,%s}`, plans, fleet.MaxBatch, settings)
		b.StartTimer()
		answer = call(server, "POST", "/api/v1/batches", approval)
		b.StopTimer()
		node.View(func(st *fleet.State) {
			last := st.OpenTask(st.Machine(consensustest.MachineID(fleet.MaxBatch - 1)))
			if last == nil || last.Approval == nil {
				b.Fatalf("the approval: %.300s", answer.Body)
			}
		})
		_ = node.Close() // or its memory would slow the next round
	}
	b.ReportMetric(float64(reviewing.Milliseconds())/float64(b.N), "review-ms/op")
}

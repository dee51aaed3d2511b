package api_test

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// wantListed compares the names that are listed under one kind of problem.
func wantListed(t *testing.T, s *api.Server, kind types.ProblemKind, when string, want ...string) {
	t.Helper()
	var got []string
	groups, _ := s.Problems()
	for _, group := range groups {
		if group.Kind != kind {
			continue
		}
		for _, e := range group.Examples {
			got = append(got, e.Name)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: %s lists %q, want %q", when, kind, got, want)
	}
}

func TestBackupProblemLastsUntilASuccess(t *testing.T) {
	t.Parallel()
	node := apitest.NewNode()
	file := filepath.Join(t.TempDir(), "backups.json")
	hasTimer := true
	start := func() *api.Server {
		history, err := api.OpenBackupHistory(file)
		if err != nil {
			t.Fatal(err)
		}
		history.HasTimer = func() bool { return hasTimer }
		cfg := node.Config()
		cfg.Backups = history
		return backupServer(t, cfg)
	}
	report := func(s *api.Server, problem string) {
		call(s, "POST", "/api/v1/backup/scheduled", fmt.Sprintf(`{"problem":%q}`, problem))
	}
	wantListed(t, start(), types.ProblemBackup, "on a new node")
	report(start(), "failed: the disk is full")
	node.Clock.Move(30 * 24 * time.Hour)
	wantListed(t, start(), types.ProblemBackup, "after a restart and a month", "n1")
	report(start(), "")
	wantListed(t, start(), types.ProblemBackup, "after a success")

	report(start(), "failed: the disk is full")
	call(start(), "POST", encryptedBackupPath, backupRequest)
	wantListed(t, start(), types.ProblemBackup, "after a download in the dashboard")

	report(start(), "failed: the disk is full")
	hasTimer = false
	wantListed(t, start(), types.ProblemBackup, "after the timer was removed")
	report(start(), "failed: the disk is full")
	wantListed(t, start(), types.ProblemBackup, "with a cron job", "n1")
}

func TestBackupProblemOutlastsTheUpgrade(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	p.must(fleet.PutWebhook{Name: "chat"})
	p.must(fleet.ReportProblem{Problem: fleet.ReportedProblem{
		Summary: fleet.ProblemSummary{Kind: "backup", Count: 1}, Keys: []string{p.node.Cluster.ID() + "/backup   1"}}})
	s := backupServer(t, p.node.Config())
	wantListed(t, s, types.ProblemBackup, "after the upgrade", "n1")
	call(s, "POST", "/api/v1/backup/scheduled", `{"problem":""}`)
	wantListed(t, s, types.ProblemBackup, "after a success")
}

func TestTokenForLessThanAWeekIsNoProblem(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	p := newPeople(t)
	s := backupServer(t, p.node.Config())
	for _, life := range []time.Duration{day, 6 * day, 7*day - time.Second} {
		key, id := auth.NewToken()
		p.must(fleet.CreateAPIToken{ID: id, Name: fmt.Sprint("for", int(life.Hours())), SecretHash: people.HashSecret(key),
			Role: people.Viewer, ExpiresAt: p.node.Clock.Now().Add(life)})
	}
	for days := range 5 {
		wantListed(t, s, types.ProblemToken, fmt.Sprint("day ", days))
		p.node.Clock.Move(day)
	}
	wantListed(t, s, types.ProblemToken, "in the last third of a week", "API token")
}

func TestUnreadableSecretsAreListedUntilReplaced(t *testing.T) {
	t.Parallel()
	p := newPeople(t)
	s := backupServer(t, p.node.Config())
	machine := s.Picture().Machines[0].ID
	network := netip.MustParsePrefix("192.0.2.0/24")
	store := func(password, clientSecret people.Secret, webhook string) {
		p.must(fleet.PutWebhook{Name: "chat", Sealed: []byte(webhook)})
		p.must(fleet.PutSSO{SSO: people.SSO{Issuer: "https://id.example.com", ClientID: "racks", ClientSecret: clientSecret,
			GroupsClaim: "groups", Admins: []string{"infra"}, AccessLife: time.Hour}})
		p.must(fleet.PutBMCNetwork{Network: network, User: new("root"), Password: &password})
		p.must(fleet.PutBMC{MachineID: machine, Address: new("192.0.2.1"), Password: &password})
	}
	wantListed(t, s, types.ProblemSecrets, "without secrets")
	store(apitest.ForeignSecret, "foreign", " foreign")
	wantListed(t, s, types.ProblemSecrets, "after the restore", "webhook chat", "SSO", "BMC passwords", "BMC network")
	p.must(fleet.PutBMC{MachineID: machine, Address: new("192.0.2.2")})
	wantListed(t, s, types.ProblemSecrets, "at another address", "webhook chat", "SSO", "earlier BMC passwords", "BMC network")
	p.must(fleet.PutBMC{MachineID: machine, Address: new("")})
	p.must(fleet.DeleteBMCNetwork{Network: network})
	wantListed(t, s, types.ProblemSecrets, "without the BMCs", "webhook chat", "SSO")
	store("own", s.Auth().SealClientSecret("own"), "https://chat.example.com whsec_key")
	wantListed(t, s, types.ProblemSecrets, "after entering them again")
}

package hostcmd

import (
	"context"
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/doctor"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// setupThatReads is the asker of lpmos setup on a host with one quiet network.
func setupThatReads(t *testing.T, answers []string) asker {
	ended := false
	return asker{out: io.Discard, service: &serviceAnswers{},
		candidates: func() ([]doctor.Candidate, error) {
			return []doctor.Candidate{{Name: "eno1", Address: netip.MustParsePrefix("10.0.0.1/24")}}, nil
		},
		servers: func(context.Context, string) ([]netboot.DHCPServer, error) { return nil, nil },
		hosts:   func(context.Context, string, lease.Range) ([]netip.Addr, error) { return nil, nil },
		read: func(context.Context) (string, error) {
			if ended {
				t.Error("it reads past the end of the input, where a terminal would wait for ever")
			}
			if len(answers) == 0 {
				ended = true
				return "", io.EOF
			}
			next := answers[0]
			answers = answers[1:]
			return next, nil
		}}
}

func TestSetupTakesAnswersInTheOrderThatScriptsGive(t *testing.T) {
	t.Parallel()
	type outcome struct {
		onlyListed, refused bool
	}
	for typed, want := range map[string]outcome{
		"eno1,dhcp":             {},
		"eno1,dhcp,":            {},
		"eno1,dhcp,listed":      {onlyListed: true},
		"eno1,proxy,all":        {},
		"eno1,proxy,eh?,listed": {onlyListed: true},
		"eno1,proxy,a,b,c":      {refused: true},
		"none":                  {},
		"eno1":                  {refused: true}, // the end of the input chooses no mode
	} {
		t.Run(typed, func(t *testing.T) {
			a := setupThatReads(t, strings.Split(typed, ","))
			interfaces, _, err := a.ask(t.Context())
			got := outcome{refused: err != nil}
			for _, in := range interfaces {
				got.onlyListed = in.OnlyListed
			}
			if got != want {
				t.Errorf("got %+v (%v), want %+v", got, err, want)
			}
		})
	}
}

func TestSetupSchedulesBackupsUnlessTheyAreDeclined(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"eno1,dhcp,all,no": "", "none,no": "",
		"eno1,dhcp": defaultBackupDir, "eno1,dhcp,all": defaultBackupDir, "none": defaultBackupDir,
		"eno1,dhcp,all,": defaultBackupDir, "none,yes": defaultBackupDir,
	} {
		a := setupThatReads(t, strings.Split(typed, ","))
		a.service.offerBackups = true
		if _, _, err := a.ask(t.Context()); err != nil || a.service.backupDir != want {
			t.Errorf("%s: got %q (%v), want %q", typed, a.service.backupDir, err, want)
		}
	}
}

func TestSetupChoosesNoInterfaceAtTheEndOfItsInput(t *testing.T) {
	t.Parallel()
	if got, _, err := setupThatReads(t, nil).ask(t.Context()); err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}

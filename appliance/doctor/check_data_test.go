package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/trust"
)

func TestACertificateFromTheFutureIsNotBlamedOnTheClock(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	id, err := trust.Found(dir, "", now)
	if err != nil {
		t.Fatal(err)
	}
	if err := id.Renew(id.CA.Raw, id.Founding(), now.AddDate(0, 0, 75)); err != nil {
		t.Fatal(err)
	}
	h := &Host{node: &running{}, Config: config.Config{DataDir: dir}, Now: func() time.Time { return now }}
	if got := h.certificates(t.Context()); got.Verdict != Warn || !strings.Contains(got.Reason, "not valid until 2027-03-16") {
		t.Errorf("certificates: %+v", got)
	}
	if got := h.clock(t.Context()); got.Verdict == Fail {
		t.Errorf("clock: %+v", got)
	}
}

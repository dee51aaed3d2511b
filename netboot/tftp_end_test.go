package netboot

import (
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/tftp"
)

func TestAFailedTransferRecordsWhoEndedIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		end      tftp.End
		answered bool
		want     event.End
	}{
		{tftp.Silent, true, event.EndSilent},
		{tftp.Silent, false, event.EndUnheard},
		{tftp.HungUp, true, event.EndHungUp},
		{tftp.Failed, true, event.EndByNode},
		{tftp.Failed, false, event.EndByNode},
		{tftp.Stopped, true, event.EndByNode},
		{tftp.Panicked, true, event.EndByNode},
	} {
		s := newSetup(t, ModeDHCP)
		client := netip.MustParseAddrPort("10.77.0.100:2000")
		s.events.SetAddr(macA, client.Addr())
		files := &tftpFiles{events: s.events, stats: &counters{}, warnings: &limits.RateLimit{}, log: s.cfg.Log, now: s.cfg.Now}
		files.report(tftp.Report{Client: client, File: "initrd", Block: 1024, End: c.end, Answered: c.answered})
		got := s.events.Of(macA)
		if len(got) != 1 || got[0].End != c.want {
			t.Errorf("%q, answered %t: got %+v, want one event that ends with %q", c.end, c.answered, got, c.want)
		}
	}
}

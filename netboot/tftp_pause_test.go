package netboot

import (
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/tftp"
)

func TestOnlyWhatMayBeAnInitramfsMayPause(t *testing.T) {
	t.Parallel()
	server := (&tftpFiles{stats: &counters{}}).server()
	for name, want := range map[string]bool{
		"/initrd": true, "initrd-arm64": true, "/rescue": true, "rescue-arm64": true, "/file/aa/initrd.gz": true,
		"snponly.efi": false, "/grubx64.efi": false, "/vmlinuz": false,
	} {
		if got := server.MayPause(name); got != want {
			t.Errorf("%s may pause: got %t, want %t", name, got, want)
		}
	}
}

func TestAPausedDownloadIsNoFailureOfTheNextBoot(t *testing.T) {
	t.Parallel()
	for sinceNetboot, want := range map[time.Duration]int{2 * time.Minute: 1, time.Minute: 0} {
		s := newSetup(t, ModeDHCP)
		client := netip.MustParseAddrPort("10.77.0.100:2000")
		s.events.SetAddr(macA, client.Addr())
		s.events.SetNetboot(macA, s.cfg.Now())
		s.pass(sinceNetboot)
		files := &tftpFiles{events: s.events, stats: &counters{}, warnings: &limits.RateLimit{}, log: s.cfg.Log, now: s.cfg.Now}
		files.report(tftp.Report{Client: client, File: "initrd", Block: 1024, End: tftp.Silent, Paused: 90 * time.Second})
		if got := len(s.events.Of(macA)); got != want {
			t.Errorf("%v after its last network boot: got %d events, want %d", sinceNetboot, got, want)
		}
	}
}

package netboot

import (
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/tftp"
)

func TestALoaderThatOvertakesItsTransferHasStarted(t *testing.T) {
	t.Parallel()
	const mac = "52:54:00:00:00:01"
	for _, started := range []bool{false, true} {
		files := &tftpFiles{events: event.NewLog(10, 10, func(event.Event) {}), loaders: &bootloader.Loaders{}, stats: &counters{}, now: time.Now}
		transfer := tftp.Report{Client: netip.MustParseAddrPort("10.0.0.5:2000"), File: pxe.LoaderUEFI, End: tftp.Running}
		files.events.SetAddr(mac, transfer.Client.Addr())
		files.report(transfer)
		if started {
			files.events.Add(event.Event{At: time.Now(), MAC: mac, Step: event.StepOffer, Stage: pxe.StageIPXE})
		}
		transfer.End = tftp.Sent
		files.report(transfer)
		if shim := asksForShim(files.loaders, mac, time.Now()); shim == started {
			t.Errorf("iPXE started: %v, and the next boot gets shim: %v", started, shim)
		}
	}
}

package bootloader

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

const testMAC = "52:54:00:00:00:0a"

// getsShim has UEFI firmware ask for a bootloader. It also returns the file that has failed, if any.
func getsShim(l *Loaders, mac string, now time.Time) (shim bool, failedFile string) {
	learned, failed := l.Asks(mac, Facts{}, now)
	if failed != nil {
		failedFile = failed.File
	}
	return learned.Choose(Facts{}, true, true) == UEFILoaderShim, failedFile
}

func TestALoaderThatIsNotStartedIsKnownByItsSilence(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_700_000_000, 0)
	for _, c := range []struct {
		name  string
		story []string // what happens, in this order
		shim  bool     // what firmware is given afterwards
		vain  string
	}{
		{"nothing has happened", nil, false, ""},
		{"firmware asks twice in one boot", []string{"asks", "asks"}, false, ""},
		{"it took iPXE and asks again", []string{"asks", pxe.LoaderUEFI}, true, pxe.LoaderUEFI},
		{"the same, and its REQUEST", []string{"asks", pxe.LoaderUEFI, "asks"}, true, ""},
		{"it took iPXE, which ran", []string{"asks", pxe.LoaderUEFI, "runs"}, false, ""},
		{"it took iPXE and was without power for an hour", []string{"asks", pxe.LoaderUEFI, "an hour"}, false, ""},
		{"it took shim, which ran", []string{pxe.LoaderUEFI, "asks", pxe.LoaderShim, "runs"}, true, ""},
		{"it starts neither", []string{pxe.LoaderUEFI, "asks", pxe.LoaderShim}, false, pxe.LoaderShim},
		{"it took a loader for a BIOS", []string{pxe.LoaderBIOS}, false, pxe.LoaderBIOS},
		{"it took GRUB, which is all there is for arm64", []string{"asks", pxe.LoaderGRUBARM64}, true, pxe.LoaderGRUBARM64},
		{"it took GRUB, which ran", []string{"asks", pxe.LoaderGRUBARM64, "runs"}, false, ""},
		{"it took shim for arm64, and shim took GRUB, which ran", []string{pxe.LoaderGRUBARM64, "asks", pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, "runs"}, true, ""},
		{"it starts neither of arm64's", []string{pxe.LoaderGRUBARM64, "asks", pxe.LoaderShimARM64}, false, pxe.LoaderShimARM64},
	} {
		var l Loaders
		now := now
		for _, what := range c.story {
			switch what {
			case "asks":
				l.Asks(testMAC, Facts{}, now)
			case "runs":
				l.Started(testMAC, true)
				l.Worked(testMAC)
			case "an hour":
				now = now.Add(time.Hour)
			default:
				l.Fetched(testMAC, what, event.KindTFTP, now)
			}
			now = now.Add(time.Second)
		}
		if shim, notStarted := getsShim(&l, testMAC, now); shim != c.shim || notStarted != c.vain {
			t.Errorf("%s: shim %v, in vain %q; want %v, %q", c.name, shim, notStarted, c.shim, c.vain)
		}
	}
}

func TestMadeUpMachinesDoNotFillTheMemoryOfLoaders(t *testing.T) {
	t.Parallel()
	var l Loaders
	for i := range MaxLoaders + 100 {
		l.Fetched(fmt.Sprintf("02:00:00:00:%02x:%02x", i>>8, i&255), pxe.LoaderUEFI, event.KindTFTP, time.Unix(1, 0))
	}
	if len(l.byMAC) > MaxLoaders {
		t.Errorf("%d machines are remembered", len(l.byMAC))
	}
}

package imagecmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestAnImageSaysWhetherItTakesAFastBoot(t *testing.T) {
	t.Parallel()
	signed := &wire.BootEntry{Signers: []string{"a CA"}}
	for want, facts := range map[string]wire.ImageFacts{
		"":                            {},
		"possible":                    {UEFI: true, Entry: signed, LoaderSigners: []string{"another"}},
		"not possible: it is Windows": {NoEntry: "it is Windows"},
		"not possible: the OS cannot report its first boot":          {Entry: signed, Config: wire.ConfigNone},
		"possible without Secure Boot: the kernel is not signed":     {Entry: &wire.BootEntry{}},
		"possible without Secure Boot: the bootloader is not signed": {UEFI: true, Entry: signed},
	} {
		var shown strings.Builder
		showImage(&shown, view.Image(&fleet.Image{Facts: &facts}, 0))
		_, rest, _ := strings.Cut(shown.String(), "fast boot\t")
		if got, _, _ := strings.Cut(rest, "\n"); got != want {
			t.Errorf("it says %q, want %q", got, want)
		}
	}
}

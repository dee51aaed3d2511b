package doctor

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lpmos/lpmos/agent/sbat/sbattest"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/images/bootimage"
)

func TestTheSBATLevelIsNamed(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{bootimage.Shim: {Data: sbattest.Shim(sbattest.Level, sbattest.Level)}}
	h := &Host{BootFiles: files, Config: config.Config{Interfaces: []config.Interface{{Mode: "dhcp"}}}}
	got := h.sbatLevel(t.Context())
	if got.Verdict != OK || !strings.Contains(got.Reason, "2025021800 (shim,4 and grub,5)") {
		t.Errorf("got %+v, want %s with the level", got, OK)
	}
}

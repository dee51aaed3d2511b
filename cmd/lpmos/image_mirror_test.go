package main

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

func TestAnImageSaysWhetherItTakesAMirror(t *testing.T) {
	t.Parallel()
	ready := wire.ImageFacts{MirrorReady: true, Tools: []wire.Tool{wire.ToolMdadm, wire.ToolExt4}, Var: 2,
		Partitions: []wire.Partition{{Number: 2}}, Mounts: []wire.ImageMount{{Partition: 2, Path: "/var"}}}
	for _, c := range []struct {
		facts        *wire.ImageFacts
		listed, says string
	}{
		{&ready, "ready", "mirror\tready\ndata tools\tmdadm, mkfs.ext4\n"},
		{&ready, "ready", "at /var (grows to the end of the disk)"},
		{&wire.ImageFacts{NoMirror: "it has no mdadm"}, "no", "not ready: it has no mdadm"},
		{&wire.ImageFacts{Config: wire.ConfigCoreOS, NoMirror: "x"}, "ready", "the system makes it"},
		{&wire.ImageFacts{Config: wire.ConfigTalos, NoMirror: "x"}, "no", "with a profile"},
		{nil, "", ""},
	} {
		image := api.ImageView(&fleet.Image{Facts: c.facts}, 0)
		var shown strings.Builder
		showImage(&shown, image)
		if mirrorOf(image) != c.listed || !strings.Contains(shown.String(), c.says) {
			t.Errorf("listed as %q, want %q; it has to say %q:\n%s", mirrorOf(image), c.listed, c.says, &shown)
		}
	}
}

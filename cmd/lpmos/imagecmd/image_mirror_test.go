package imagecmd

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestAnImageSaysWhetherItTakesAMirror(t *testing.T) {
	t.Parallel()
	ready := wire.ImageFacts{MirrorReady: true, Tools: []wire.Tool{wire.ToolMdadm, wire.ToolExt4}, Var: 2,
		Partitions: []wire.Partition{{Number: 2}}, Mounts: []wire.ImageMount{{Partition: 2, Path: "/var"}}}
	for _, c := range []struct {
		facts *wire.ImageFacts
		says  string
	}{
		{&ready, "mirror\tready\ndata tools\tmdadm, mkfs.ext4\n"},
		{&ready, "at /var (grows to the end of the disk)"},
		{&wire.ImageFacts{NoMirror: "it has no mdadm"}, "not ready: it has no mdadm"},
		{&wire.ImageFacts{Config: wire.ConfigCoreOS, NoMirror: "x"}, "the OS creates the mirror"},
		{&wire.ImageFacts{Config: wire.ConfigTalos, NoMirror: "x"}, "use a boot profile"},
	} {
		image := view.Image(&fleet.Image{Facts: c.facts}, 0)
		var shown strings.Builder
		showImage(&shown, image)
		if !strings.Contains(shown.String(), c.says) {
			t.Errorf("it has to say %q:\n%s", c.says, &shown)
		}
	}
}

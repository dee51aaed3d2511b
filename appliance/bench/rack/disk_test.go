package main

import (
	"bytes"
	"testing"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestAMirrorDiskEqualsTheImageOnlyOnceThatIsWritten(t *testing.T) {
	t.Parallel()
	const half = wire.ChunkBytes
	image := append(bytes.Repeat([]byte("data"), half/4), make([]byte, half)...)
	d := newMirrorDisk(image)
	expect := func(when string, equal bool, changed ...install.Range) {
		t.Helper()
		if err := compare(d, image, changed); (err == nil) != equal {
			t.Errorf("%s: the comparison says %v", when, err)
		}
	}
	expect("new", false)
	d.WriteAt(image[:half], 0)
	expect("without the zeros", false)
	d.Zero(half, half)
	expect("written", true)
	if len(d.own) > 0 {
		t.Errorf("%d blocks of the image are stored", len(d.own))
	}
	d.WriteAt([]byte("xx"), blockBytes-1)
	expect("two bytes differ, one on purpose", false, install.Range{Offset: blockBytes, Length: 1})
	expect("both on purpose", true, install.Range{Offset: blockBytes - 1, Length: 2})
}

package netboot

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"sync"
)

// readerAtFunc makes a function an io.ReaderAt.
type readerAtFunc func(b []byte, offset int64) (int, error)

func (f readerAtFunc) ReadAt(b []byte, offset int64) (int, error) { return f(b, offset) }

// agentImage is the unified image for one machine. Firmware opens it twice, first only for its size, which is constant.
// So it counts as a boot, and gets a claim code, when it is read.
func (t *tftpFiles) agentImage(path, mac string, from netip.Addr) (file *io.SectionReader, served func(), ok bool) {
	owner, _ := ParseMAC(mac)
	blank, err := t.files.AgentImage("")
	if err != nil || !t.scripts.paths.valid(path, owner, from) {
		return nil, nil, false
	}
	var report func()
	image := sync.OnceValues(func() (*io.SectionReader, error) {
		ask := scriptRequest{node: t.node(), from: from, path: path, mac: mac, platform: "efi"}
		var words string
		words, report, _ = t.scripts.of(context.Background(), unified{}, ask)
		if words == "" {
			return nil, errors.New("the machine is no longer to boot the agent")
		}
		f, err := t.files.AgentImage(words)
		if err != nil {
			return nil, err
		}
		return f.Reader(), nil
	})
	read := func(b []byte, offset int64) (int, error) {
		r, err := image()
		if err != nil {
			return 0, err
		}
		return r.ReadAt(b, offset)
	}
	return io.NewSectionReader(readerAtFunc(read), 0, blank.Size), func() { report() }, true
}

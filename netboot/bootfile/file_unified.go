package bootfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// HTTPS boot gets the agent as a unified kernel image, built for this boot: systemd's stub plus
// kernel, initramfs and command line. So everything, including the cluster's pin, arrives over TLS.

// CmdlineBytes is the x86 kernel's limit. Command lines are padded to it, so all images have one size.
const CmdlineBytes = 2048

// Offsets in the headers of a PE file (Microsoft PE Format). The optional header follows
// the 24 bytes of signature and file header, and the table of sections follows that.
const (
	peAt           = 0x3c // where the signature is
	peSections     = 6    // from there: how many sections
	peOptionalSize = 20
	peOptional     = 24
	peAlignment    = peOptional + 32 // of sections in memory, then in the file
	peImageSize    = peOptional + 56 // then that of the headers
	peSectionBytes = 40
)

// section is a part of a PE file that is added.
type section struct {
	name string
	io.ReaderAt
	size int64
}

// unify adds sections to an EFI program.
func unify(stub File, sections ...section) (File, error) {
	head := make([]byte, stub.Size)
	if _, err := stub.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return File{}, fmt.Errorf("read %s: %w", pxe.FileStub, err)
	}
	le := binary.LittleEndian
	bad := fmt.Errorf("%s is not an EFI executable or has no room for %d more sections", pxe.FileStub, len(sections))
	if len(head) < peAt+4 || int64(le.Uint32(head[peAt:]))+peImageSize+8 > stub.Size {
		return File{}, bad
	}
	pe := head[le.Uint32(head[peAt:]):]
	inMemory, inFile := int64(le.Uint32(pe[peAlignment:])), int64(le.Uint32(pe[peAlignment+4:]))
	n, headers := int(le.Uint16(pe[peSections:])), int64(le.Uint32(pe[peImageSize+4:]))
	table := peOptional + int(le.Uint16(pe[peOptionalSize:]))
	end := table + (n+len(sections))*peSectionBytes
	if string(pe[:4]) != "PE\x00\x00" || inMemory <= 0 || inFile <= 0 || int64(len(head)-len(pe)+end) > min(headers, stub.Size) {
		return File{}, bad
	}
	at, to := int64(le.Uint32(pe[peImageSize:])), upTo(stub.Size, inFile)
	all := joined{{bytes.NewReader(head), to}} // head is still patched below
	for i, s := range sections {
		h := pe[table+(n+i)*peSectionBytes:][:peSectionBytes]
		clear(h)
		copy(h[:8], s.name)
		at = upTo(at, inMemory)
		for k, v := range []int64{s.size, at, upTo(s.size, inFile), to} {
			le.PutUint32(h[8+4*k:], uint32(v))
		}
		le.PutUint32(h[36:], 0x40000040) // initialised data that can be read
		at, to = at+s.size, to+upTo(s.size, inFile)
		all = append(all, part{io.NewSectionReader(s, 0, s.size), upTo(s.size, inFile)})
	}
	le.PutUint16(pe[peSections:], uint16(n+len(sections)))
	le.PutUint32(pe[peImageSize:], uint32(upTo(at, inMemory)))
	return File{ReaderAt: all, Size: to}, nil
}

func upTo(n, multiple int64) int64 { return (n + multiple - 1) / multiple * multiple }

// joined concatenates parts, each padded with zeros to its size.
type joined []part

type part struct {
	io.ReaderAt
	size int64
}

// ReadAt implements io.ReaderAt.
func (state joined) ReadAt(b []byte, off int64) (n int, err error) {
	for _, p := range state {
		if off >= p.size {
			off -= p.size
			continue
		}
		want := b[n:][:min(int64(len(b)-n), p.size-off)]
		got, err := p.ReaderAt.ReadAt(want, off)
		if err != nil && !errors.Is(err, io.EOF) {
			return n + got, err
		}
		clear(want[got:])
		n, off = n+len(want), 0
		if n == len(b) {
			return n, nil
		}
	}
	return n, io.EOF
}

// AgentImage builds the unified image with a machine's command line.
func (f *Files) AgentImage(words string) (File, error) {
	if len(words) > CmdlineBytes {
		return File{}, fmt.Errorf("the kernel command line is %d bytes, which exceeds the limit of %d; shorten kernel_args", len(words), CmdlineBytes)
	}
	words += strings.Repeat(" ", CmdlineBytes-len(words))
	kernel, initrd := f.ByName[pxe.FileKernel], f.ByName[pxe.FileInitrd]
	return unify(f.ByName[pxe.FileStub], section{".cmdline", strings.NewReader(words), CmdlineBytes},
		section{".linux", kernel, kernel.Size}, section{".initrd", initrd, initrd.Size})
}

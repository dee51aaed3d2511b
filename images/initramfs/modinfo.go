package initramfs

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/images/xz"
)

// Module is one module, and what it says about itself.
type Module struct {
	Name     string
	Kernel   string // the version that it was built for
	Needs    []string
	Before   []string // soft dependencies that are loaded first, by name or alias
	Aliases  []string
	Firmware []string // the files that it may ask for, below /lib/firmware
	Signed   bool
	data     []byte
}

// ReadModule reads a module's file, which may be packed.
func ReadModule(file string) (Module, error) {
	data, err := readUnpacked(file)
	if err != nil {
		return Module{}, err
	}
	object, err := elf.NewFile(bytes.NewReader(data))
	if err != nil || object.Section(".modinfo") == nil {
		return Module{}, errors.New("not a kernel module")
	}
	info, err := object.Section(".modinfo").Data()
	if err != nil {
		return Module{}, fmt.Errorf("not a kernel module: %w", err)
	}
	m := parseModinfo(string(info))
	if m.Name == "" || strings.ContainsAny(m.Name, "/. :\n") {
		return Module{}, fmt.Errorf("not a kernel module: invalid name %q", m.Name)
	}
	m.Signed = bytes.HasSuffix(data, []byte("~Module signature appended~\n"))
	m.data = data
	return m, nil
}

// parseModinfo reads "key=value", each ended by a zero byte.
func parseModinfo(info string) (m Module) {
	for field := range strings.SplitSeq(info, "\x00") {
		key, value, _ := strings.Cut(field, "=")
		switch key {
		case "name":
			m.Name = value
		case "vermagic":
			m.Kernel, _, _ = strings.Cut(value, " ")
		case "depends":
			m.Needs = strings.Fields(strings.ReplaceAll(value, ",", " "))
		case "softdep":
			m.Before = append(m.Before, loadedBefore(value)...)
		case "alias":
			m.Aliases = append(m.Aliases, value)
		case "firmware":
			m.Firmware = append(m.Firmware, value)
		}
	}
	return m
}

// loadedBefore returns a and b of a soft dependency such as "pre: a b post: c" (modprobe.d(5)).
func loadedBefore(softdep string) []string {
	_, pre, _ := strings.Cut(softdep, "pre:")
	pre, _, _ = strings.Cut(pre, "post:")
	return strings.Fields(pre)
}

// readUnpacked reads a file, and unpacks it if its name ends as those of packed modules do.
func readUnpacked(file string) ([]byte, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	packed := bytes.NewReader(data)
	switch path.Ext(file) {
	case ".xz":
		r, err := xz.NewReader(packed, 64<<20) // the kernel's own limit is 64 MiB, too
		if err != nil {
			return nil, err
		}
		defer func() { _ = r.Close() }()
		return io.ReadAll(r)
	case ".zst":
		r, err := zstd.NewReader(packed)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return io.ReadAll(r)
	case ".gz":
		r, err := gzip.NewReader(packed)
		if err != nil {
			return nil, err
		}
		return io.ReadAll(r)
	}
	return data, nil
}

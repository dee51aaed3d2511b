package mount

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"unsafe"

	"github.com/lpmos/lpmos/agent/wire"
)

// Drivers are the drivers that the boot image names but does not carry.
type Drivers struct {
	List  string                              // the path of wire.DriverList
	Fetch func(sha256 string) ([]byte, error) // gets a set from a node
	Load  func(module []byte) error           // LoadModule, outside tests
}

// Provide loads what the kernel needs to mount a file system of that kind.
func (d Drivers) Provide(kind string) error {
	set, err := d.find(kind)
	if err != nil {
		return err
	}
	packed, err := d.Fetch(set.SHA256)
	if err != nil {
		return err
	}
	if sum := sha256.Sum256(packed); hex.EncodeToString(sum[:]) != set.SHA256 {
		return fmt.Errorf("the %s drivers do not match the checksum in the boot image", kind)
	}
	modules, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for _, m := range set.Modules {
		module := make([]byte, m.Bytes)
		if _, err := io.ReadFull(modules, module); err != nil {
			return fmt.Errorf("unpack driver %s: %w", m.Name, err)
		}
		// The module may already be loaded for a NIC (EEXIST), or be a checksum driver for another CPU (ENODEV).
		err := d.Load(module)
		if err != nil && !errors.Is(err, syscall.EEXIST) && !errors.Is(err, syscall.ENODEV) {
			return fmt.Errorf("load driver %s: %w", m.Name, err)
		}
	}
	return nil
}

func (d Drivers) find(kind string) (wire.DriverSet, error) {
	list, err := os.ReadFile(d.List)
	if err != nil {
		return wire.DriverSet{}, err
	}
	var sets map[string]wire.DriverSet
	if err := json.Unmarshal(list, &sets); err != nil {
		return wire.DriverSet{}, fmt.Errorf("%s: %w", d.List, err)
	}
	set, found := sets[kind]
	if !found {
		return set, fmt.Errorf("the boot image has no drivers for %s", kind)
	}
	return set, nil
}

// LoadModule gives a module to the kernel, which checks its signature under Secure Boot.
func LoadModule(module []byte) error {
	_, err := result(syscall.Syscall(syscall.SYS_INIT_MODULE, uintptr(unsafe.Pointer(unsafe.SliceData(module))), uintptr(len(module)), uintptr(unsafe.Pointer(cString("")))))
	return err
}

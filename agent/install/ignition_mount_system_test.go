//go:build system

package install

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// These tests mount with this host's kernel, and so need root.

// bootAt puts the start of the file system into the first chunk, which is written last.
const bootAt = 2 * mib

// ignitionDisk is a disk that is to get an image with one ext4 partition.
type ignitionDisk struct {
	t      *testing.T
	path   string
	grant  wire.Grant
	source *memSource
}

// newIgnitionDisk calls fill with the folder that becomes the file system.
func newIgnitionDisk(t *testing.T, fill func(dir string) error) ignitionDisk {
	testkit.NeedRoot(t)
	testkit.Need(t, "sgdisk", "mke2fs")
	dir, files := t.TempDir(), t.TempDir()
	if err := fill(files); err != nil {
		t.Fatal(err)
	}
	d, image := ignitionDisk{t: t, path: dir + "/disk"}, dir+"/image"
	sh(t, "truncate", "-s", "20M", image)
	sh(t, "truncate", "-s", "40M", d.path)
	sh(t, "sgdisk", "-n3:2M:+16M", "-c3:boot", image)
	sh(t, "mke2fs", "-qF", "-t", "ext4", "-E", fmt.Sprint("nodiscard,offset=", bootAt), "-d", files, image, "16M")
	data, err := os.ReadFile(image)
	if err != nil {
		t.Fatal(err)
	}
	d.source = newSource(t, data, 512)
	d.grant = ignitionGrant(d.source.man, 40*mib, "ext4")
	return d
}

func (d ignitionDisk) install(wrap func(Device) Device) error {
	return Run(context.Background(), Options{
		Grant: d.grant, Source: d.source.again(), Allowed: good, After: atOnce,
		Disks: func() ([]Candidate, error) { return []Candidate{approved(d.grant, d.path)}, nil },
		Open: func(c Candidate) (Device, error) {
			device, err := OpenDevice(c.Path, 512)
			return wrap(device), err
		},
	})
}

func whole(d Device) Device { return d }

func (d ignitionDisk) volume() string { return fmt.Sprint(d.path, "?offset=", bootAt) }

func (d ignitionDisk) boots() bool {
	data, err := os.ReadFile(d.path)
	if err != nil {
		d.t.Fatal(err)
	}
	return hasMBR(data)
}

// dying loses its power at a write, counted from 1.
type dying struct {
	Device
	writes chan struct{}
}

func (d dying) WriteAt(p []byte, off int64) (int, error) {
	select {
	case d.writes <- struct{}{}:
		return d.Device.WriteAt(p, off)
	default:
		return 0, errPower
	}
}

//tier:no-qemu
func TestIgnitionSurvivesAnInterruptionAtEveryWrite(t *testing.T) {
	const builtIn = `{"ignition":{"version":"3.1.0"}}`
	first := ""
	for writes := 0; ; writes++ {
		d := newIgnitionDisk(t, func(dir string) error {
			return errors.Join(os.Mkdir(dir+"/ignition", 0o700), os.WriteFile(dir+"/ignition/config.ign", []byte(builtIn), 0o644))
		})
		err := d.install(func(device Device) Device { return dying{device, make(chan struct{}, writes)} })
		if err != nil && d.boots() {
			t.Fatalf("it boots after %d writes", writes)
		}
		if err != nil {
			if err := d.install(whole); err != nil {
				t.Fatalf("resumed after %d writes: %v", writes, err)
			}
		}
		sh(t, "e2fsck", "-fn", d.volume())
		config := sh(t, "debugfs", "-R", "cat /ignition/config.ign", d.volume())
		if first == "" {
			first = config
		}
		if config != first || !strings.Contains(config, wire.DataURL(builtIn)) || !d.boots() {
			t.Fatalf("after %d writes the file is\n%s\nand at first it was\n%s", writes, config, first)
		}
		if err == nil {
			if listed := sh(t, "debugfs", "-R", "stat /ignition/config.ign", d.volume()); !strings.Contains(listed, "Mode:  0600") {
				t.Errorf("others can read the file:\n%s", listed)
			}
			if table := sh(t, "sgdisk", "-i", "128", d.path); !strings.Contains(table, "LPMOS-SEED") {
				t.Errorf("partition 128 is %s", table)
			}
			t.Logf("interrupted at each of %d writes", writes)
			return
		}
	}
}

//tier:no-qemu
func TestIgnitionFollowsNoLinkOutOfTheImage(t *testing.T) {
	outside := t.TempDir()
	d := newIgnitionDisk(t, func(dir string) error { return os.Symlink(outside, dir+"/ignition") })
	err := d.install(whole)
	written, _ := filepath.Glob(outside + "/*")
	if !strings.Contains(fmt.Sprint(err), "failed to write the Ignition file to partition 3") || d.boots() || len(written) > 0 {
		t.Errorf("wrote %q, boots %v: %v", written, d.boots(), err)
	}
}

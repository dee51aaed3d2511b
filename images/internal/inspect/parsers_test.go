package inspect

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/imagetest"
)

func TestKernelsInOrder(t *testing.T) {
	list := []string{"5.10.0-9-amd64", "5.14.0-427.el9.x86_64", "5.14.0-1001.el9.x86_64", "6.1.0-9", "6.1.0-59", "6.1.0-59-cloud"}
	for i, a := range list {
		for j, b := range list {
			if newer(a, b) != (i > j) {
				t.Errorf("%s newer than %s: %v", a, b, newer(a, b))
			}
		}
	}
}

func TestKernelsForArm64HaveToBeUncompressed(t *testing.T) {
	t.Parallel()
	kernel := make([]byte, 1024)
	copy(kernel, "MZ\x00\x00zimg")
	if err := checkKernel("arm64", bytes.NewReader(kernel)); err == nil {
		t.Error("a compressed kernel is taken")
	}
	copy(kernel[0x38:], "ARM\x64")
	if err := checkKernel("arm64", bytes.NewReader(kernel)); err != nil {
		t.Error(err)
	}
}

func TestAHoleReadsAsZeros(t *testing.T) {
	t.Parallel()
	b := []byte("????")
	_, err := extentReader{strings.NewReader("-abc"), []wire.FileExtent{{Start: 2, Bytes: 2}, {Bytes: 2}, {Start: 1, Bytes: 1}}}.ReadAt(b, 1)
	if err != nil || string(b) != "c\x00\x00a" {
		t.Errorf("%q, %v", b, err)
	}
}

func FuzzCloudConfig(f *testing.F) {
	f.Add("a: &a [x, *a]\n? [b]\n: c\n<<: *a\nsystem_info: {default_user: {name: x}}\n---\n")
	f.Add("%TAG !! x\n---\na: !!str\n")
	f.Fuzz(func(t *testing.T, text string) {
		config := cloudConfig{}
		_ = config.add("cloud.cfg", []byte(text))
		if strings.ContainsAny(config.user(), " ;$\n") {
			t.Errorf("user %q", config.user())
		}
	})
}

func FuzzFstab(f *testing.F) {
	f.Add("UUID=\"a\" / ext4 defaults 0 1\n# x\n/dev/disk/by-label/a\\x20b /a\\040b/../c\\777 xfs\nLABEL=s none swap\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, e := range parseFstab(text) {
			if e.path != "" && e.path[0] != '/' {
				t.Errorf("%+v is mounted at no absolute path", e)
			}
		}
		new(inspector).noteRoot([]byte(text))
	})
}

func FuzzKernelFiles(f *testing.F) {
	testkit.Need(f, "gcc")
	initramfs := bytes.NewBuffer(imagetest.CPIO(f, "a"))
	packer := gzip.NewWriter(initramfs)
	_, _ = packer.Write(imagetest.CPIO(f, "b/c.ko"))
	_ = packer.Close()
	f.Add(initramfs.Bytes())
	f.Add([]byte("alias pci:v*d*sv*sd*bc01sc08i02* nvme\nalias pci:v000014E4d0000164Asv0000103Csd00003101bc*sc*i* bnx2\n" +
		"alias usb:v0BDAp8153d*dc*dsc*dp*ic*isc*ip*in* other\n"))
	if !testing.Short() { // this seed needs gcc
		f.Add(imagetest.LinkedFor(f, "v3")[:1024])
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		_, _ = listArchives(bufio.NewReader(bytes.NewReader(file)), true)
		if neededLevel(file) > 4 {
			t.Error("there is no such level")
		}
		for _, patterns := range pciPatterns(string(file), string(file)) {
			if strings.Trim(strings.Join(patterns, ""), "0123456789abcdef?:") != "" {
				t.Errorf("these are no patterns: %q", patterns)
			}
		}
	})
}

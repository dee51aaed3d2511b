//go:build system

package journey

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/lpmos/lpmos/images/initramfs"
)

// ddInit brings up the network and runs a pipeline. Busybox's shell prefers its own
// commands to those on the PATH, so the others are called by their whole names.
const ddInit = `#!/bin/busybox sh
export PATH=/bin
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
mkdir -p /etc
modprobe -a virtio_pci virtio_net virtio_blk
ip link set eth0 up
udhcpc -n -q -t 20 -T 2 -i eth0 -s /usr/share/udhcpc/default.script
echo "dd starts"
%s
echo "dd has ended"
exec sh
`

const intoDD = " | /tools/dd of=/dev/vda bs=4M iflag=fullblock oflag=direct conv=fsync"

func (b *bench) ddRaw() (from, to reading) { return b.dd(b.image, intoDD) }

func (b *bench) ddZstd() (from, to reading) { return b.ddCompressed(" | /tools/zstd -d" + intoDD) }

// sparseZstd skips zeros, which is correct because the benchmark's disk starts out zeroed.
func (b *bench) sparseZstd() (from, to reading) {
	return b.ddCompressed(" | /tools/zstd -dc --sparse >/dev/vda; sync")
}

func (b *bench) ddCompressed(filter string) (from, to reading) {
	file := filepath.Join(b.t.TempDir(), "image.zst")
	b.do(shell(`zstd -q <"$1" >"$2"`, b.image, file))
	return b.dd(file, filter)
}

// dd downloads a file through a filter onto the disk, on the agent's kernel.
func (b *bench) dd(file, filter string) (from, to reading) {
	url := b.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) }))
	a := initramfs.New()
	a.File("install", 0o755, fmt.Appendf(nil, ddInit, "/tools/wget -q -O - "+url+filter))
	for name, source := range b.withLibraries("wget", "zstd", "dd") {
		content, err := os.ReadFile(source)
		b.do(err)
		a.File(name, 0o755, content)
	}
	var archive bytes.Buffer
	_, err := a.WriteTo(&archive)
	b.do(err)
	asset := func(name string) any {
		return b.keepFile(name, openFile(b.t, filepath.Join(repository(b.t), "images/bootimage/assets"), name))
	}
	from, to = b.timeProfile(map[string]any{
		"kernel":  asset("vmlinuz"),
		"initrds": []any{asset("initrd"), asset("rescue"), b.keepFile("dd.cpio", &archive)},
		"args":    "rdinit=/install quiet console=ttyS0,115200",
	}, "dd starts", "dd has ended", patience)
	b.do(shell(`cmp -n "$(stat -Lc %s "$1")" "$1" "$2"`, b.image, b.machine.Disks[0].Path))
	return from, to
}

// withLibraries lists programs of this host and the libraries they need, by their names in the initramfs.
func (b *bench) withLibraries(programs ...string) map[string]string {
	files, absolute := map[string]string{}, regexp.MustCompile(`/\S+`)
	for _, name := range programs {
		path, err := exec.LookPath(name)
		b.do(err)
		files["tools/"+name] = path
		out, err := exec.Command("ldd", path).Output()
		b.do(err)
		for _, library := range absolute.FindAllString(string(out), -1) {
			files[library[1:]] = library
		}
	}
	return files
}

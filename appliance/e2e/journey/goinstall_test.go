//go:build system

package journey

import (
	"context"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/sim"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/images/bootimage"
	"github.com/lpmos/lpmos/ui/api/client"
)

// TestGoInstall installs the last commit as a Go user would, and deletes the clone. The node then builds
// its boot image with the environment that sudo leaves, gives up root and installs machines.
//
//tier:no-qemu
func TestGoInstall(t *testing.T) {
	testkit.NeedRoot(t)
	testkit.Need(t, "git", "gcc")
	thisBuild(t) // fills build/cache
	s := &site{T: t, began: time.Now()}
	const installedIn = "LPMOS_TEST_INSTALLED"
	if os.Getenv(installedIn) == "" {
		t.Setenv(installedIn, t.TempDir())
		// The namespace reaches no mirror, so it gets the packages that make has fetched.
		s.must(shell(`cd "$2"; git clone -q --depth 1 "file://$1" clone; git -C clone tag v0.99.0
			GOBIN="$2" CGO_ENABLED=1 GOFLAGS=-trimpath go install -C clone ./cmd/lpmos
			rm -rf clone; mkdir -p cache/lpmos
			ln -s "$1"/build/cache cache/lpmos/packages; ln -s "$(go env GOCACHE)" cache/go-build
			[ "$(go env GOROOT)" = /usr/local/go ] || ln -s "$(go env GOROOT)"/bin/go go`, testkit.Repository(t), os.Getenv(installedIn)))
		s.say("go install is done")
	}
	isolated(t, func() {
		bin := os.Getenv(installedIn)
		t.Setenv("PATH", bin+":/usr/sbin:/usr/bin:/sbin:/bin")
		s.must(shell(`ip link set lo up; ip link add switch up type bridge
			ip link add eth0 up type veth peer name fleet; ip link set fleet master switch up
			ip addr add 10.0.0.250/24 dev eth0`))
		h := s.newHost(1, bin+"/lpmos")
		s.hosts = []*host{h}
		says := func(script, want string) {
			t.Helper()
			if got, _ := h.try(script); !strings.Contains(got, want) {
				t.Errorf("%s does not say %q:\n%s", script, want, got)
			}
		}
		h.run("sed -i /^user:/d $LPMOS_CONFIG; chmod o+x . ..; ln -s " + bin + "/cache .cache")
		says("lpmos version", "v0.99.0")
		says("lpmos boot-image show || echo exit $?", "exit 3")
		says("lpmos up --interface eth7,mode=proxy 2>&1 | head -1", `"eth7" does not exist`)

		// Not h.start, which allows no time for a build.
		h.run(`touch log; timeout 20m lpmos up >>log 2>&1 &
			until grep -q "node is ready" log; do kill -0 $!; sleep 1; done
			node=$(cat $LPMOS_DATA_DIR/raft/lock); cat /proc/$node/task/*/status >threads; kill $node; wait`)
		s.say("the first start:\n%s", h.run("cat log"))
		says("cat log", "no boot image yet")
		says("cat log", "compiling the agent for amd64")
		says(`echo rights $(grep -E '^(CapPrm|Seccomp):|^Uid:.0' threads | sort -u).`, "rights CapPrm: 0000000000002400 Seccomp: 2.")
		says("lpmos doctor --listen-for 100ms", "ok   self-test-uefi")

		h.run(": >log; lpmos boot-image export boot.zip")
		h.start()
		h.run("lpmos image import --name tiny " + tinyImage(t))
		ctx, cancel := context.WithTimeout(t.Context(), sitePatience)
		defer cancel()
		_, err := sim.Run(ctx, sim.Options{Device: "eth0", Dir: h.root + "/disks", Machines: 2, Install: 2, Quick: true, Approve: (&load{site: s}).approve, Say: s.say})
		s.must(err)
		tasks, err := h.Tasks(ctx, client.TaskFilter{})
		if err != nil || len(tasks) != 2 || tasks[0].Status != wire.StatusCompleted || tasks[1].Status != wire.StatusCompleted {
			t.Errorf("the tasks are %+v: %v", tasks, err)
		}
		says("grep 'boot image' log || echo not built again", "not built again")
		h.run("umask 077; echo four words that rhyme >words; lpmos backup backup --passphrase-file words")
		h.stop(syscall.SIGTERM)

		// Simulated machines fetch the agent but do not run it.
		image, err := bootimage.Open(h.root + "/boot.zip")
		s.must(err)
		defer image.Close()
		s.must(os.WriteFile(h.root+"/init", agentIn(s, image), 0o755))
		says("./init --version", "lpmos-agent v0.99.0")

		says("truncate -s 1M $LPMOS_DATA_DIR/boot-files/boot-image.zip; timeout 1m lpmos up", "lpmos boot-image import")
		h.run(`rm -r $LPMOS_DATA_DIR/*; sed -i 1,3s/v0.99.0/v0.98.0/ boot.zip; lpmos boot-image import boot.zip
			test -z "$(find $LPMOS_DATA_DIR -user root)"; lpmos restore backup --passphrase-file words`)
		h.start()
		says("grep WARN log", "v0.98.0")
	})
}

// agentIn returns /init of a boot image's initramfs.
func agentIn(s *site, image fs.FS) []byte {
	packed, err := image.Open(bootimage.Initrd)
	s.must(err)
	plain, err := zstd.NewReader(packed)
	s.must(err)
	defer plain.Close()
	for files := cpio.NewReader(plain); ; {
		file, err := files.Next()
		s.must(err)
		if file.Name == "init" {
			agent, err := io.ReadAll(files)
			s.must(err)
			return agent
		}
	}
}

//go:build system

package journey

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/api/client"
)

const containerNetwork = "eno1,mode=dhcp,range=10.0.0.100-10.0.0.199"

var signInCode = regexp.MustCompile(`([0-9A-Z]{5}-){3}[0-9A-Z]{5}`)

// container stands in for an engine. It runs the image's root read-only, with the volume, the /tmp and the
// capabilities of the compose file. Its eno1 has a cable to the test's eth0.
type container struct {
	*site
	dir     string // has bundle/rootfs, volume, tmp and log
	network testkit.Network
	config  struct{ Entrypoint, Cmd, Env []string }
	service composeService
}

type composeService struct {
	Image        string
	Capabilities []string `yaml:"cap_add"`
	Healthcheck  struct{ Test []string }
}

func inContainer(t *testing.T, f func(*container)) {
	testkit.Need(t, "skopeo", "umoci", "capsh")
	packages := packagesOf(t, "last")
	isolated(t, func() {
		c := &container{site: &site{T: t, began: time.Now()}, dir: t.TempDir(), network: testkit.NewNetwork(t)}
		c.hosts = []*host{{Client: client.AtTheNode(c.dir + "/volume")}}
		c.load(packages)
		c.cableTo(c.network.PID)
		f(c)
	})
}

// load unpacks the image that the compose file names.
func (c *container) load(packages string) {
	text, err := os.ReadFile(packages + "/compose.yaml")
	c.must(err)
	var compose struct{ Services map[string]composeService }
	c.must(yaml.Unmarshal(text, &compose))
	c.service = compose.Services["lpmos"]
	c.must(shell(`cd "$1"; mkdir volume; mkdir -m 1777 tmp
		skopeo inspect --config "oci-archive:$2" | jq -e --arg arch "$3" 'select(.os == "linux" and .architecture == $arch) | .config' >config
		skopeo copy "oci-archive:$2" oci:layout:image; umoci unpack --image layout:image bundle`,
		c.dir, imageIn(packages)+":"+c.service.Image, runtime.GOARCH))
	text, err = os.ReadFile(c.dir + "/config")
	c.must(err)
	c.must(json.Unmarshal(text, &c.config))
}

func imageIn(packages string) string {
	return packages + "/lpmos_0.0.1_linux_" + runtime.GOARCH + ".oci.tar"
}

// command runs the image's entry point.
func (c *container) command(args ...string) *exec.Cmd {
	const enter = `root=bundle/rootfs capabilities=$1 program=$2; shift 2
		mount --bind -o ro $root $root; mount -t proc -o ro proc $root/proc
		mount -t tmpfs dev $root/dev; mknod -m 666 $root/dev/null c 1 3
		mount --bind volume $root/var/lib/lpmos; mount --bind tmp $root/tmp
		exec setpriv --no-new-privs --inh-caps -all --bounding-set "-all,+sys_chroot,+$capabilities" \
			/usr/sbin/capsh --drop=cap_sys_chroot --chroot=$root --shell="$program" -- "$@"`
	capabilities := strings.ToLower(strings.Join(c.service.Capabilities, ",+"))
	cmd := c.network.Command("unshare", slices.Concat([]string{"--mount", "sh", "-ec", enter, "sh", capabilities}, c.config.Entrypoint, args)...)
	cmd.Dir, cmd.Env = c.dir, c.config.Env
	return cmd
}

func (c *container) run(args ...string) string {
	c.Helper()
	out, err := c.command(args...).CombinedOutput()
	if err != nil {
		c.Fatalf("lpmos %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// start waits until the node is ready. stop ends it as an engine does, and returns its log.
func (c *container) start(args ...string) (stop func() string) {
	c.Helper()
	file, err := os.Create(c.dir + "/log")
	c.must(err)
	log := func() string {
		text, err := os.ReadFile(file.Name())
		c.must(err)
		return string(text)
	}
	node := c.command(args...)
	node.Stdout, node.Stderr = file, file
	c.must(node.Start())
	stop = sync.OnceValue(func() string {
		_ = node.Process.Signal(syscall.SIGTERM) // Wait reports an early end
		if err := node.Wait(); err != nil {
			c.Errorf("the node ended with %v:\n%s", err, log())
		}
		return log()
	})
	c.Cleanup(func() { stop() })
	c.must(file.Close())
	testkit.Until(c, "the node is ready", func() bool { return strings.Contains(log(), "node is ready") })
	return stop
}

func (c *container) wantIn(text string, want ...string) {
	c.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			c.Errorf("%q is not in:\n%s", w, text)
		}
	}
}

//tier:no-qemu
func TestContainerGivesALeaseAndInstallsMachines(t *testing.T) {
	testkit.Need(t, "udhcpc")
	inContainer(t, func(c *container) {
		authorities, err := os.ReadFile(c.dir + "/bundle/rootfs/etc/ssl/certs/ca-certificates.crt")
		if err != nil || !x509.NewCertPool().AppendCertsFromPEM(authorities) {
			t.Errorf("the image has no certificate authorities: %v", err)
		}
		c.config.Env = append(c.config.Env, "LPMOS_INTERFACES="+containerNetwork)
		stop := c.start(c.config.Cmd...)
		c.await("it is healthy", func(context.Context) error { return c.command(c.service.Healthcheck.Test[2:]...).Run() })
		c.must(shell(`udhcpc -i eth0 -f -n -q -t 40 -s /bin/true 2>&1 | grep 'lease of 10.0.0.1.. obtained from 10.0.0.1'`))
		c.wantIn(c.run("login-link"), "#login=")
		if !signInCode.MatchString(c.run("setup-code")) {
			t.Error("lpmos setup-code prints no code")
		}
		c.must(shell(`cp "$1" "$2"/tmp/tiny.raw`, tinyImage(t), c.dir))
		c.run("image", "import", "--name", "tiny", "/tmp/tiny.raw")
		c.installMachine(0, func() {})
		log := stop()
		c.wantIn(log, `"user":65527,"capabilities":"net_bind_service,net_raw"`, "lpmos setup-code")
		if signInCode.MatchString(log) {
			t.Errorf("the log has a code:\n%s", log)
		}

		// The next container finds everything in the volume, which is no longer root's.
		c.start(c.config.Cmd...)
		c.installMachine(1, func() {})
	})
}

//tier:no-qemu
func TestContainerOfTheProgramAlone(t *testing.T) {
	inContainer(t, func(c *container) {
		c.must(os.RemoveAll(c.dir + "/bundle/rootfs/etc"))
		stop := c.start("up", "--log-format", "text", "--interface", containerNetwork)
		report, _ := c.command("doctor").CombinedOutput() // the host's clock may be worth a warning
		c.say("%s", report)
		c.wantIn(string(report), "ok   configuration", "ok   eno1 port-67", "ok   eno1 port-boot", "skip self-test")
		log := stop()
		c.wantIn(log, "user=65527", "Created a new cluster", "lpmos setup-code")
		if signInCode.MatchString(log) {
			t.Errorf("the log has a code:\n%s", log)
		}

		// A proxy shares its ports, so the doctor could open them and take them for free.
		stop = c.start("up", "--interface", "eno1,mode=proxy")
		report, _ = c.command("doctor").CombinedOutput()
		c.wantIn(string(report), "skip eno1 port-67", "skip eno1 port-4011", "ok   eno1 port-69")
		stop()

		// Podman does not give this one by default.
		c.service.Capabilities = slices.DeleteFunc(c.service.Capabilities, func(name string) bool { return name == "NET_RAW" })
		said, err := c.command("up", "--interface", containerNetwork).CombinedOutput()
		if err == nil {
			t.Error("without NET_RAW, the node ended with 0")
		}
		c.wantIn(strings.ToLower(string(said)), `"capabilities":"net_bind_service"`, "this node cannot run", "net_raw")
	})
}

//tier:no-qemu
func TestContainerImageIsReproducibleAndInDockersFormatToo(t *testing.T) {
	testkit.Need(t, "skopeo")
	err := shell(`cd "$1"; name=localhost/lpmos:0.0.1
		skopeo copy "docker-archive:$2:$name" "dir:$3/docker"
		created=$(skopeo inspect --config "oci-archive:$2" | jq -r .created)
		tar -C "$3" --strip-components=1 -xf "${2%.oci.tar}.tar.gz"
		umask 077
		TZ=Asia/Tokyo GO=go SOURCE_DATE_EPOCH=$(date -d "$created" +%s) appliance/host/packaging/image "$3/bin/lpmos" "$4" $name | cmp - "$2"`,
		testkit.Repository(t), imageIn(packagesOf(t, "last")), t.TempDir(), runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
}

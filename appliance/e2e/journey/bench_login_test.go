//go:build system

package journey

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/appliance/lab"
)

// login is one install, from its approval until SSH lets a person in.
type login struct {
	total     time.Duration
	toAgent   time.Duration // of a running machine, until its agent has reported
	write     time.Duration
	loader    time.Duration // for GRUB to read the kernel or kexec to verify it, and for the kernel to unpack itself
	firstBoot time.Duration // by the system's own clock, which starts after that
	bytes     int64         // of the image on the wire
}

// One machine with a server's self-test gets Debian 12 in several ways, beside the limit: the image on the
// wire and then the system's own first boot, from the start of its kernel. make bench-install runs it.
func BenchmarkLoginBesideTheLimit(b *testing.B) {
	// The emulated core is some 25 times slower than a real one, so this stands for a gigabit.
	link := cmp.Or(os.Getenv("LPMOS_LINK"), "40mbit")
	rate, selfTest := bitsPerSecond(b, link), selfTestSeconds(b)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	_, _ = fmt.Fprintf(table, "from approval to SSH login, %s, a self-test of %d s\t%s\n", link, selfTest, loginColumns)
	measured := false
	for _, firmware := range strings.Split(cmp.Or(os.Getenv("LPMOS_FIRMWARE"), "bios,uefi"), ",") {
		o := lab.Options{Firmware: []string{firmware}, SecureBoot: true, SelfTestSeconds: selfTest, NodeConfig: shimAtOnce}
		measure := func(way, link string, install func(*bench, sshKey)) {
			b.Run("login-"+firmware+"-"+way, func(b *testing.B) { install(newBench(b, link, o), newKey(b)) })
		}
		var restart, fast, byBMC, pipeline, setup, direct, relayed []login
		measure("restart", link, func(b *bench, key sshKey) { restart = []login{b.untilLogin(key, false)} })
		measure("fast", link, func(b *bench, key sshKey) {
			fast = []login{b.untilLogin(key, true)}
			byBMC = []login{b.reinstallByBMC(key)}
		})
		measure("ssh", "1gbit", func(b *bench, key sshKey) { // until the first old OS is installed
			chain := b.reinstallOverSSH(key, link)
			setup, direct, relayed = []login{chain.setup}, chain.direct, chain.relayed
		})
		all := slices.Concat(restart, fast, setup, byBMC, direct, relayed) // the first has fetched the whole image
		if len(all) == 0 {
			continue
		}
		if firmware == "bios" { // Secure Boot does not start a kernel profile
			measure("pipeline", link, func(b *bench, key sshKey) { pipeline = []login{b.ddUntilLogin(key)} })
		}
		measured = true
		limit := limitOf(rate, all[0].bytes, all)
		for _, row := range []loginRow{
			{"the limit", []login{limit}},
			{"running, --ssh --fast-boot", direct},
			{"running, --ssh --relay --fast-boot", relayed},
			{"running, by its BMC with --fast-boot, onto its own disk", byBMC},
			{"LPMOS with --fast-boot", fast},
			{"LPMOS with a restart", restart},
			{"wget | zstd -d | dd with a restart", pipeline},
		} {
			row.print(table, map[string]string{"bios": "BIOS", "uefi": "UEFI with Secure Boot"}[firmware], limit)
		}
	}
	if measured {
		_ = table.Flush()
	}
}

// bitsPerSecond reads a rate as tc takes it.
func bitsPerSecond(b *testing.B, link string) float64 {
	rate, err := strconv.ParseFloat(strings.NewReplacer("mbit", "e6", "gbit", "e9").Replace(link), 64)
	if err != nil || rate < 1e6 {
		b.Fatalf("the link %q is not a rate such as 40mbit or 1gbit", link)
	}
	return rate
}

func selfTestSeconds(b *testing.B) int {
	seconds, err := strconv.Atoi(cmp.Or(os.Getenv("LPMOS_SELF_TEST"), "120"))
	if err != nil {
		b.Fatalf("the self-test is not a number of seconds: %v", err)
	}
	return seconds
}

func (b *bench) installDebian(key sshKey, fastBoot bool) task {
	b.importImage("debian-12", b.image)
	made := b.approveWith(b.machine.MAC, map[string]any{"image": "debian-12", "disk": b.machine.Disks[0].Serial, "ssh_keys": []string{key.public}, "fast_boot": fastBoot})
	return b.until(made.ID, "completes", completed)
}

func (b *bench) untilLogin(key sshKey, fastBoot bool) login {
	waiting := len(b.console(b.machine.Name))
	done := b.installDebian(key, fastBoot)
	l := b.loginSince(done.Approval.At, key)
	l.write, l.bytes = done.FinishedAt.Sub(done.Approval.At), int64(done.details().BytesDownloaded)
	if fastBoot {
		b.notThroughFirmware(b.machine.Name, waiting)
		l.loader = l.total - l.write - l.firstBoot
		return l
	}
	kernelStart := done.Approval.At.Add(l.total - l.firstBoot)
	l.loader = kernelStart.Sub(b.waitSerial(b.machine.Name, "Booting `Debian'", 0).At)
	return l
}

// ddUntilLogin gives the pipeline its first-boot data for free, on the second disk. Its time starts with
// its first byte, and its root is not grown.
func (b *bench) ddUntilLogin(key sshKey) login {
	keys, err := json.Marshal([]string{key.public})
	b.do(err)
	seed, err := disk.MakeFAT(4<<20, 512, 0, disk.SeedLabel, 1, []disk.File{
		{Name: "meta-data", Data: fmt.Appendf(nil, "instance-id: dd\npublic-keys: %s\n", keys)},
		{Name: "user-data", Data: []byte("#cloud-config\n{}\n")},
	})
	b.do(err)
	from, to := b.ddZstd()
	second, err := os.OpenFile(b.machine.Disks[1].Path, os.O_WRONLY, 0)
	b.do(err)
	_, err = second.Write(seed)
	b.do(cmp.Or(err, second.Close()))
	checked := time.Since(to.at) // the benchmark's own comparison of the disk
	b.do(b.c.Reset(b.ctx, b.machine.Name))
	l := b.loginSince(from.at.Add(checked), key)
	l.write = to.at.Sub(from.at)
	return l
}

func (b *bench) loginSince(start time.Time, key sshKey) login {
	before := b.read()
	guest := b.awaitLogin(b.machine.MAC, key)
	after := b.read()
	loggedIn := after.at
	load, err := os.ReadFile("/proc/loadavg")
	b.do(err)
	b.t.Logf("waited %.1f s for the login, in which QEMU used %.1f s of CPU time; the host's load is %s",
		after.at.Sub(before.at).Seconds(), (after.cpu - before.cpu).Seconds(), strings.Fields(string(load))[0])
	out, err := guest.run(key, "cut -d' ' -f1 /proc/uptime")
	b.do(err)
	uptime, err := time.ParseDuration(out + "s")
	b.do(err)
	return login{total: loggedIn.Sub(start), firstBoot: uptime - time.Since(loggedIn)}
}

// skipSelfTest ends a self-test that comes before the measurement.
func (r *rack) skipSelfTest(m lab.MachineState) {
	if m.SelfTestSeconds == 0 {
		return
	}
	r.await(m.Name+" tests itself", func() bool {
		status, err := r.c.QMP(r.ctx, m.Name, "query-status", nil)
		return err == nil && strings.Contains(string(status), `"paused"`)
	})
	_, err := r.c.QMP(r.ctx, m.Name, "cont", nil)
	r.do(err)
}

//go:build system

package journey

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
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
	loader    time.Duration // for GRUB to read the kernel, and for the kernel to unpack itself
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
	row := func(format string, args ...any) { _, _ = fmt.Fprintf(table, format+"\n", args...) }
	row("from approval to SSH login, %s, a self-test of %d s\tseconds\tto the agent\twrite\tMB sent\tloader\tfirst boot\ttimes the limit", link, selfTest)
	var ratios []string
	for _, firmware := range strings.Split(cmp.Or(os.Getenv("LPMOS_FIRMWARE"), "bios,uefi"), ",") {
		o := lab.Options{Firmware: []string{firmware}, SecureBoot: true, SelfTestSeconds: selfTest, NodeConfig: shimAtOnce}
		name := map[string]string{"bios": "BIOS", "uefi": "UEFI with Secure Boot"}[firmware]
		measure := func(way string, install func(*bench, sshKey) login) (l login) {
			b.Run("login-"+firmware+"-"+way, func(b *testing.B) {
				l = install(newBench(b, link, o), newKey(b))
				b.Logf("%+v", l)
			})
			return l
		}
		restart := measure("restart", func(b *bench, key sshKey) login { return b.untilLogin(key, false) })
		if restart.total == 0 { // it has failed, or was not asked for
			continue
		}
		var running runningLogins
		fast := measure("fast", func(b *bench, key sshKey) login {
			first := b.untilLogin(key, true)
			running = b.reinstallRunning(key)
			return first
		})
		limit := limitOf(rate, restart, fast, running.overSSH, running.ontoBlank, running.byBMC)
		add := func(text string, l login) {
			if l.total > 0 {
				row("%s: %s\t%.1f\t%.1f\t%.1f\t%d\t%.1f\t%.1f\t%.2f", name, text, l.total.Seconds(), l.toAgent.Seconds(), l.write.Seconds(), l.bytes/1e6,
					l.loader.Seconds(), l.firstBoot.Seconds(), l.total.Seconds()/limit.total.Seconds())
			}
		}
		add("the limit", limit)
		add("LPMOS with --fast-boot", fast)
		add("LPMOS with a restart", restart)
		add("running, --ssh --fast-boot", running.overSSH)
		add("running, --ssh --fast-boot, onto a blank disk", running.ontoBlank)
		add("running, by its BMC with --fast-boot", running.byBMC)
		if firmware == "bios" { // Secure Boot does not start a kernel profile
			add("wget | zstd -d | dd with a restart", measure("pipeline", (*bench).ddUntilLogin))
		}
		if fast.total > 0 {
			ratios = append(ratios, fmt.Sprintf("%.2f on %s", fast.total.Seconds()/limit.total.Seconds(), name))
		}
	}
	if len(ratios) > 0 {
		row("fast boot, times the limit: %s", strings.Join(ratios, ", "))
		_ = table.Flush()
	}
}

// limitOf takes the quickest of the first boots, so that a slow moment of the host cannot raise the limit.
func limitOf(bitsPerSecond float64, restart login, others ...login) login {
	wire := time.Duration(float64(restart.bytes) * 8 / bitsPerSecond * float64(time.Second))
	firstBoot := restart.firstBoot
	for _, l := range others {
		firstBoot = min(firstBoot, cmp.Or(l.firstBoot, firstBoot))
	}
	return login{total: wire + firstBoot, write: wire, bytes: restart.bytes, firstBoot: firstBoot}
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

func (b *bench) untilLogin(key sshKey, fastBoot bool) login {
	b.importImage("debian-12", b.image)
	waiting := len(b.console(b.machine.Name))
	made := b.approveWith(b.machine.MAC, map[string]any{"image": "debian-12", "disk": b.machine.Disks[0].Serial, "ssh_keys": []string{key.public}, "fast_boot": fastBoot})
	done := b.until(made.ID, "completes", completed)
	l := b.loginSince(done.Approval.At, key)
	l.write, l.bytes = done.FinishedAt.Sub(done.Approval.At), int64(done.details().BytesDownloaded)
	if fastBoot {
		b.notThroughFirmware(b.machine.Name, waiting)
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
	guest := b.awaitLogin(b.machine.MAC, key)
	loggedIn := time.Now()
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

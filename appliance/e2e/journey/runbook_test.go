//go:build system

package journey

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/host/systemd"
	"github.com/lpmos/lpmos/appliance/testkit"
)

var (
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	prompt       = regexp.MustCompile(`(?m)^n([123])# (.*<<'EOF'\n(?s:.*?)\nEOF|.*)\n`)
	hostPath     = regexp.MustCompile(` /(etc|mnt|usr|var)/`)
	joinCommand  = regexp.MustCompile(`lpmos setup --join (\S+) (\S+)`)
)

// singleNodeSections have no commands for three nodes. TestSingleNodeFaults covers the faults.
var singleNodeSections = []string{"A full disk", "A damaged lease file", "A damaged data directory", "A retired or stolen node"}

// The commands of docs/runbook.md run from top to bottom and print what the page shows. After each
// section the cluster is whole, and it has lost nothing but what the page says.
//
//tier:no-qemu
func TestTheRunbook(t *testing.T) {
	t.Parallel()
	testkit.ReadsManual(t)
	isolated(t, func() {
		page, err := os.ReadFile(filepath.Join(repository(t), "docs/runbook.md"))
		if err != nil {
			t.Fatal(err)
		}
		r := &reader{site: newSite(t, thisBuild(t))}
		for _, h := range r.hosts {
			h.run(fmt.Sprintf("mkdir -p etc/systemd/system mnt/backup; ln -s %q %q .", thisBuild(t), tinyImage(t)))
		}
		n2 := r.hosts[1]
		n2.stop(syscall.SIGTERM)
		n2.run("cp -a var/lib/lpmos mnt/last-night")
		n2.start()
		r.whole()
		const mac = "02:00:00:00:00:01"
		n2.run("lpmos task create --image tiny --mac " + mac)

		for section := range strings.SplitSeq(string(page), "\n## ") {
			title, _, _ := strings.Cut(section, "\n")
			if slices.Contains(singleNodeSections, title) {
				continue
			}
			r.say("%s", title)
			if title == "Restore" {
				for _, h := range r.hosts {
					h.stop(syscall.SIGKILL)
					r.must(os.RemoveAll(h.dataDir()))
				}
			}
			r.follow(section)
			r.whole()
			for _, h := range r.hosts {
				r.expect(h, "lpmos task list --json", mac)
			}
		}
		r.sameAudit()
	})
}

// reader does what the page says.
type reader struct {
	*site
	token string // the last join token that was printed
}

func (r *reader) follow(section string) {
	blocks := consoleBlock.FindAllStringSubmatch(section, -1)
	if len(blocks) == 0 {
		r.Fatal("the section has no commands")
	}
	for _, block := range blocks {
		outputs := prompt.Split(block[1], -1)
		if outputs[0] != "" {
			r.Fatalf("no prompt before %q", outputs[0])
		}
		for i, line := range prompt.FindAllStringSubmatch(block[1], -1) {
			h := r.hosts[line[1][0]-'1']
			command, _, _ := strings.Cut(line[2], "  # ")
			r.enter(h, hostPath.ReplaceAllString(strings.TrimSpace(command), " "+h.root+"/$1/"), outputs[i+1])
		}
	}
}

// enter runs one command, and stands in for systemd, which lpmos setup needs too.
func (r *reader) enter(h *host, command, output string) {
	switch join := joinCommand.FindStringSubmatch(command); {
	case join != nil:
		h.start("--join", r.token, join[2])
		h.stop(syscall.SIGINT)
		h.start()
	case command == "systemctl stop lpmos":
		h.stop(syscall.SIGTERM)
	case command == "systemctl start lpmos", command == "systemctl restart lpmos":
		h.stop(syscall.SIGTERM)
		h.start()
	case strings.HasPrefix(command, "lpmos setup --backup-dir "):
		r.must(systemd.BackupTimer{Program: thisBuild(r.T), Dir: h.root + "/mnt/backup",
			Passphrase: h.root + "/etc/lpmos/passphrase", UnitDir: h.root + "/etc/systemd/system"}.Write())
		h.run(strings.ReplaceAll(h.run("sed -n s/^ExecStart=//p etc/systemd/system/lpmos-backup.service"), "$$", "$"))
	case strings.Contains(command, "systemctl"):
		r.Fatalf("the test has no stand-in for %q", command)
	default:
		r.expect(h, command, output)
	}
}

// expect runs a command, which has to succeed, until it prints output. There … stands for any text.
func (r *reader) expect(h *host, command, output string) {
	want := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(strings.Trim(output, "… \n")), "…", ".*"))
	r.await(command+" prints "+output, func(context.Context) error {
		got := h.run(command)
		if join := joinCommand.FindStringSubmatch(got); join != nil {
			r.token = join[1]
		}
		if !want.MatchString(got) {
			return fmt.Errorf("it prints\n%s", got)
		}
		return nil
	})
}

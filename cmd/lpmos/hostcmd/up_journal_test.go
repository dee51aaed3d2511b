package hostcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
)

func TestOnlyTheJournalGetsPriorities(t *testing.T) {
	for journal, want := range map[bool]string{
		true:  `^<7>time=.*\n<6>time=.*\n<4>time=.*node=n1\n<3>time=.*\n$`,
		false: `^(time=.*\n){4}$`,
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "stream"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var stream syscall.Stat_t
		if err := syscall.Stat(f.Name(), &stream); err != nil {
			t.Fatal(err)
		}
		if !journal {
			stream.Ino++
		}
		t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stream.Dev, stream.Ino))
		log, _ := logger(f, config.Config{LogLevel: "debug"})
		log.Debug("a")
		log.Info("level=ERROR\n<0>")
		log.With("node", "n1").Warn("c")
		log.WithGroup("g").Error("d")
		if got, err := os.ReadFile(f.Name()); err != nil || !regexp.MustCompile(want).Match(got) {
			t.Errorf("journal %v: %v\n%s", journal, err, got)
		}
	}
}

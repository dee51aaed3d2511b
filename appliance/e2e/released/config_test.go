package released

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
)

func noVariables(string) string { return "" }

func TestKeysKeepTheirVariablesFlagsAndDefaults(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		keys := regexp.MustCompile(`# \((\w+), --(.+)\)\n(\w+): (.*)`).FindAllStringSubmatch(string(read(t, r.file("-config.yaml"))), -1)
		if len(keys) != r.keys {
			t.Fatalf("found %d of the release's %d keys", len(keys), r.keys)
		}
		for _, was := range keys {
			if !slices.ContainsFunc(config.Keys, func(k config.Key) bool {
				return k.Variable() == was[1] && k.Flag() == was[2] && k.Name == was[3] && k.Default() == strings.Trim(was[4], `"[]`)
			}) {
				t.Errorf("this is gone or has changed:\n%s", was[0])
			}
		}
	})
}

func TestAFileWithEveryKeyLoads(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		// Replace the empty lists with the examples below them.
		text := regexp.MustCompile(`(?m)^# \(.*|^(interfaces|reservations): \[\]|^# `).ReplaceAll(read(t, r.file("-config.yaml")), nil)
		file := t.TempDir() + "/lpmos.yaml"
		check(t, os.WriteFile(file, text, 0o600))
		cfg, _, err := config.Load(file, noVariables, nil)
		check(t, err)
		if len(cfg.Interfaces) != 2 || len(cfg.Reservations) != 1 {
			t.Errorf("the examples were not read: %+v", cfg)
		}
	})
}

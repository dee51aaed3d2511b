package ui

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// .ci/monitoring checks the queries themselves.
func TestTheMonitoringExamplesUseMetricsThatExist(t *testing.T) {
	t.Parallel()
	_, u := newUI(t, func(c *Config) { c.Figures = figuresOfTest })
	all := scrape(t, u)
	// These have series only while a machine is degraded; cmd/lpmos/testdata/lost-disk.txtar reads them.
	all["lpmos_disk_lost"], all["lpmos_storage_faults"] = all["lpmos_storage_machines"], all["lpmos_storage_machines"]
	for name, family := range all {
		if family.GetName() == name && family.GetMetric()[0].Histogram != nil {
			all[name+"_bucket"], all[name+"_sum"], all[name+"_count"] = family, family, family
		}
	}
	for _, file := range []string{"alerts.yml", "grafana.json"} {
		text, err := os.ReadFile("../docs/examples/" + file)
		names := regexp.MustCompile(`\b(lpmos|process|go)_\w+`).FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Fatalf("%s names no metric (%v)", file, err)
		}
		for _, name := range names {
			if all[name] == nil {
				t.Errorf("%s uses %s, which a node does not report", file, name)
			}
		}
		for _, found := range regexp.MustCompile(`phase=~?\\?"([\w|]+)`).FindAllStringSubmatch(string(text), -1) {
			for phase := range strings.SplitSeq(found[1], "|") {
				value(t, all, "lpmos_machines", "phase="+phase)
			}
		}
	}
}

package fleet

import (
	"fmt"
	"strings"
	"testing"
)

func TestAProfileUsesTheMachinesRecord(t *testing.T) {
	t.Parallel()
	p := installer().Profile
	m := &Machine{Name: "web1"}
	m.Address = "10.0.0.5/24"
	m.Gateway = "10.0.0.1"
	m.DNS = []string{"10.0.0.53", "10.0.0.54"}
	m.Labels = map[string]string{"rack-unit": "12", "owner": "a,b"}
	for text, want := range map[string]string{
		"{{address}} {{static_address}}/{{prefix}}":       "10.0.0.200 10.0.0.5/24",
		"{{netmask}} {{gateway}} {{dns}} {{dns2}}":        "255.255.255.0 10.0.0.1 10.0.0.53,10.0.0.54 10.0.0.54",
		"{{label:rack-unit}} {{labels.rack-unit}} {{dns}": "12 {{labels.rack-unit}} {{dns}",
		"{{gateway6}}":    "not set in the machine record",
		"{{label:owner}}": "only letters, digits",
	} {
		p.Answers[0].Text = text
		got, err := p.Expand(text, m, Values{Addr: "10.0.0.200"}, nil)
		if got != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %q (%v), want %q", text, got, err, want)
		}
		if p.check(LevelHosts) != nil || p.check(LevelPlans) == nil {
			t.Errorf("%s: got %v, and %v a level earlier; want only that level to refuse", text, p.check(LevelHosts), p.check(LevelPlans))
		}
	}
}

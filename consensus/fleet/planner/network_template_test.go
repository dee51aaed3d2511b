package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const bridgeTemplate = `version: 2
ethernets:
  nic1:
    match: {macaddress: "{{mac}}"}
    set-name: nic1
bridges:
  br0:
    interfaces: [nic1]
    macaddress: "{{mac}}"
    addresses: ["{{address}}/{{prefix}}"]
    routes: [{to: 0.0.0.0/0, via: "{{gateway}}"}]
    nameservers: {addresses: ["{{dns}}"]}
`

func kvmHost() *planning.Machine {
	m := waitingMachine(twoDisks())
	m.Address = "10.0.0.5/23"
	m.Gateway = "10.0.0.1"
	m.Address6 = "2001:db8::5"
	m.DNS = []string{"10.0.0.53", "10.0.0.54"}
	m.Labels = map[string]string{"vlan": "30", "text": `a", b: 'c' #{{name}}`, "octal": "010", "lines": "a\nb: c"}
	return m
}

func planWithFile(m *planning.Machine, file string) (wire.Plan, error) {
	return Make(planning.Input{Machine: m, Settings: settings.Settings{NetworkConfig: file}, Hostname: "kvm1", Image: imageWithFacts()})
}

func TestANetworkFileGetsTheMachinesValues(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		`a: [{{address}}/{{ prefix }}, {{address6}}/{{prefix6}}]`: `a: ["10.0.0.5/23", "2001:db8::5/64"]`,
		`a: {{ ds.meta_data.lpmos.netmask }}`:                     `a: "255.255.254.0"`,
		`a: {b: {{mac1}}}`:                                        `a: {b: "` + mac1 + `"}`,
		`vlan{{labels.vlan}}: {id: {{labels.vlan}}}`:              `"vlan30": {id: 30}`,
		`a: [{{name}}, {{labels.octal}}]`:                         `a: ["kvm1", "010"]`,
		`a: {{labels.text}}`:                                      `a: "a\", b: 'c' #{{name}}"`,
		`a: '{{labels.text}}'`:                                    `a: 'a", b: ''c'' #{{name}}'`,
		`a: ["::1", '{{dns}}', {{dns2}}]`:                         `a: ["::1", "10.0.0.53", "10.0.0.54", "10.0.0.54"]`,
		"a:\n  - {{dns}}\n":                                       "a:\n  - \"10.0.0.53\"\n  - \"10.0.0.54\"\n",
		`password: "{{'{{'}}name}}"`:                              `password: "{{name}}"`,
		`password: "{{'{{'}}labels.a}}"`:                          `password: "{{labels.a}}"`,
		`a: [{{name}}, {{"{{"}}dns}}]`:                            `a: ["kvm1", "{{dns}}"]`,
		`password: "{{secret}}" # {{gateway6}}`:                   `password: "{{secret}}" # {{gateway6}}`,
	} {
		p, err := planWithFile(kvmHost(), file)
		if err != nil || p.FirstBoot.NetworkConfig != want {
			t.Errorf("%s: got %s (%v), want %s", file, p.FirstBoot.NetworkConfig, err, want)
		}
	}
}

func TestANetworkFileNeedsEveryValue(t *testing.T) {
	t.Parallel()
	m := kvmHost()
	m.Address = ""
	m.Leased = "10.0.0.200"
	for file, want := range map[string]string{
		bridgeTemplate:                       "no value for address, prefix, which the network file uses; run lpmos machine set ser1 --address ADDRESS/PREFIX",
		"a: {{labels.row}}":                  "--label row=VALUE",
		"a: {{mac9}}":                        "no value for mac9",
		"a: {{labels.lines}}":                "must be a single line",
		"a: {{name}}{{gatewy}}":              `unknown variable "gatewy"`,
		strings.Repeat("- {{uuid}}\n", 1000): "the limit of 16384",
	} {
		_, err := planWithFile(m, file)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.40s: got %v, want %s", file, err, want)
		}
	}
}

func TestADeclaredMachineNeedsOnlyTheValuesOfItsRecord(t *testing.T) {
	t.Parallel()
	in := planning.Input{Machine: &planning.Machine{Name: "new"}, Settings: settings.Settings{NetworkConfig: "[{{mac2}}, {{gateway}}]"}}
	err := Check(in)
	if !strings.Contains(fmt.Sprint(err), "no value for gateway, which") {
		t.Errorf("got %v, want only the gateway to be missing", err)
	}
}

func TestNewerVariablesNeedTheirPrefixInTalosAndIgnition(t *testing.T) {
	t.Parallel()
	for _, file := range []string{
		"version: v1alpha1\nmachine:\n  type: \"{{lpmos.dns1}} {{dns1}}\"\n",
		`{"ignition": {"version": "3.3.0"}, "a": "{{lpmos.dns1}} {{dns1}}"}`,
	} {
		p := wire.Plan{FirstBoot: wire.FirstBoot{UserData: file}}
		err := fillValues(&p, kvmHost(), spec{})
		got := p.FirstBoot.FilledUserData()
		if err != nil || !strings.Contains(got, "10.0.0.53 {{dns1}}") {
			t.Errorf("got %s (%v), want only the first variable filled in", got, err)
		}
	}
}

func TestOnlyNetplanGetsItsOwnKeys(t *testing.T) {
	t.Parallel()
	links := []wire.Link{{Name: "nic1", MAC: mac1, Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "10.9.0.1", OnLink: true, Source: "10.0.0.5"}}}}
	for os, want := range map[string]bool{"debian": true, "": true, "rocky": false, "alma": false} {
		facts := &wire.ImageFacts{Network: &wire.ImageNetwork{Backend: backendOfOS[os]}}
		config := networkYAML(links, dialectOf(&planning.Image{OSType: "debian", Facts: facts}))
		for _, key := range []string{"on-link:", "scope:", "from:"} {
			if strings.Contains(config, key) != want || !strings.Contains(config, "to: 10.9.0.1/32") {
				t.Errorf("%q: want a route to the gateway, and %s %v; got\n%s", os, key, want, config)
			}
		}
	}
}

func FuzzNetworkTemplate(f *testing.F) {
	f.Add(bridgeTemplate)
	f.Add("- {{ dns }}\n- '{{labels.text}}' # {{x}}\n- |\n  {{'{{'}}name}}")
	m := kvmHost()
	f.Fuzz(func(t *testing.T, file string) {
		template := ReadNetworkTemplate(file)
		got := template.For(m, "")
		if !template.HasVariables() && got != file {
			t.Errorf("a file without variables became %q", got)
		}
		template.AddressesFor(m, "")
	})
}

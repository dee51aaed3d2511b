package site

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// sentValues returns the settings of a file's first network as the node receives them.
func sentValues(t *testing.T, text string) map[string]string {
	t.Helper()
	source, err := parse(text)
	if err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	body, err := json.Marshal(source.Site)
	if err != nil {
		t.Fatal(err)
	}
	var received Site
	if err := json.Unmarshal(body, &received); err != nil {
		t.Fatal(err)
	}
	return received.Networks[0].Values()
}

func TestEmptyAndAbsentNetworkSettingsStayDistinct(t *testing.T) {
	t.Parallel()
	for _, want := range []map[string]string{
		{},
		{"range": "", "router": "", "dns": "", "ntp": "", "domain": "", "lease_time": "", "permanent_lease_time": "",
			"only_listed": "false", "relays": ""},
		{"range": "10.9.0.5-10.9.0.9", "router": "10.9.0.1", "dns": "10.0.0.1,10.0.0.2", "ntp": "10.0.0.3", "domain": "no",
			"lease_time": "5m", "permanent_lease_time": "7d", "only_listed": "true", "relays": "10.9.0.2"},
	} {
		file := Write(&Site{Networks: []Network{*NewNetwork("10.9.0.0/24", nil, want)}})
		if diff := cmp.Diff(want, sentValues(t, string(file))); diff != "" {
			t.Errorf("%s\n%s", diff, file)
		}
	}
}

func TestAddressesNeedNoBrackets(t *testing.T) {
	t.Parallel()
	got := sentValues(t, `networks: [{network: 10.9.0.0/24, router: 10.9.0.1, dns: "10.0.0.1,10.0.0.2", ntp: ""}]`)
	if diff := cmp.Diff(map[string]string{"router": "10.9.0.1", "dns": "10.0.0.1,10.0.0.2", "ntp": ""}, got); diff != "" {
		t.Error(diff)
	}
}

func TestMistakesInNetworks(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"networks:": "networks has no value",
		"networks:\n- network: 10.9.0.0/24\n  dns:":                  "s.yaml:3:3: dns has no value; use dns: []",
		"networks: [{network: 10.9.0.0/24, mode: dhcp}]":             `unknown key "mode"`,
		"networks: [{network: 10.9.0.0/24}, {network: 10.9.0.0/24}]": "is already declared",
	} {
		_, err := parse(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

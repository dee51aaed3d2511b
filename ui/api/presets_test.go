package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestPresets(t *testing.T) {
	r := newBatchRack(t, 1)
	for range 2 {
		r.ask("PUT /presets/team", `{"default":true,"ssh_keys":["`+teamKey+`"],"user_data":"#!/bin/sh hunter2"}`, 200, `"default":true`, "hunter2")
	}
	r.ask("PUT /presets/db", `{"names":"db-{1..9}","network":{"vlan":7}}`, 200, "!default")
	for _, route := range []string{"GET /presets", "GET /presets/team"} {
		r.as("vic", people.Viewer).ask(route, "", 200, teamKey, "!hunter2")
	}
	r.ask("POST /plan", `{"machine_id":"ser0"}`, 200, teamKey, "!hunter2", "!log in")
	r.ask("POST /plan", `{"machine_id":"ser0","preset":"db"}`, 200, teamKey, `"hostname":"db-1"`, "nic1.7")
	r.ask("POST /plan", `{"machine_id":"ser0","preset":"bd"}`, 400, "available presets: db, team")
	r.ask("PUT /presets/db", `{"default":true}`, 400, "would be empty")
	r.ask("PUT /presets/db", `{"default":true,"image":"tiny"}`, 200)
	r.ask("DELETE /presets/db", "", 204)
	r.ask("GET /presets", "", 200, "!default")
}

func TestACardsMACMayLackItsLeadingZeros(t *testing.T) {
	r := newBatchRack(t, 1)
	const form = `{"network":{"cards":["52:54:0:0:9:ad","2"],"bond":"active-backup"}}`
	r.ask("PUT /presets/db", form, 200, `"cards":["52:54:00:00:09:ad","2"]`)
	r.ask("POST /plan", `{"target_mac":"52:54:00:00:09:ad","settings":`+form+`}`, 200, "!52:54:0:0:9:ad")
	r.ask("PUT /presets/db", `{"network":{"cards":["52:54:00:12:34:5"]}}`, 400, "body.network.cards")
}

func TestEveryPlanWarnsThatNobodyCouldLogIn(t *testing.T) {
	r := newBatchRack(t, 2)
	const warning = `"warnings":["no SSH key or password is set: you will not be able to log in`
	r.ask("POST /plan", `{"target_mac":"52:54:00:99:99:99"}`, 200, warning)
	r.ask("POST /batches/plan", wholeRack, 200, "}],"+warning) // once, after the rows
	r.ask("POST /tasks", `{"machine_id":"ser0"}`, 201, warning)
}

func TestSettingsThatCannotWorkAreRefused(t *testing.T) {
	r := newBatchRack(t, 2)
	for field, value := range map[string]string{
		"ssh_keys": `["ssh-rsa oops"]`, "image": `"huge"`, "disk": `"/dev/sda"`, "names": `"web-{"`, "user_data": `"hostname: a"`,
		"network": `{"vlan":5000}`, "network_config": `"version: 2\nethernets: {eth0: {addresses: [10.77.0.300/24]}}"`,
	} {
		settings := `{"` + field + `":` + value + `}`
		r.ask("PUT /presets/a", settings, 400, `"body.`+field)
		r.ask("POST /batches/plan", `{"select":"ser","settings":`+settings+`}`, 400, `"body.settings.`+field)
	}
	const bond = `"version: 2\nethernets: {eth7: {}, eth8: {}}\nbonds: {bond0: {interfaces: [eth7, eth8]}}"`
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network_config":`+bond+`}}`, 200, "has no NIC", "!plan_hash")
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network_config":"version: 2\nethernets: {eth0: {addresses: [192.0.2.3/24]}}"}}`, 200, "multiple machines")

	index := func() (i uint64) {
		r.node.Cluster.View(func(st *fleet.State) { i = st.Index() })
		return i
	}
	before, long := index(), strings.Repeat("x", 1000)
	for _, network := range []string{`"config":` + bond, `"ssh_keys":["ssh-rsa oops"]`, `"hostname":"` + long + `"`} {
		r.ask("POST /tasks", `{"machine_id":"ser0","network_config":{`+network+`}}`, 400, "!"+long)
	}
	if index() != before {
		t.Error("a refused request went into the log")
	}
}

func TestAPresetIsCheckedWhenItIsSaved(t *testing.T) {
	r := newBatchRack(t, 1)
	r.ask("PUT /presets/db", `{"user_data":"#cloud-config\npassword: !hunter2"}`, 400, "line 2, column 11", "quote the whole value", "!hunter2")
	r.ask("PUT /presets/db", `{"network_config":"version: 2\nethernets: {eno1: {dhcp: true}}"}`, 400, "line 2, column 20", "did you mean dhcp4")
	r.ask("PUT /presets/db", `{"user_data":"#cloud-config\npackagse: [vim]"}`, 200, `"warnings":["user data, line 2: unknown key`)
	r.ask("GET /presets/db", "", 200, "!warnings")
	r.ask("PUT /presets/db", `{"names":"db-{1..9}","warnings":["of an earlier answer"]}`, 200, "!warnings")
}

func TestAKeyMayComeFromAListOfYAML(t *testing.T) {
	r := newBatchRack(t, 1)
	for _, line := range []string{"  - " + teamKey, "- '" + teamKey + "'"} {
		r.ask("PUT /presets/db", `{"ssh_keys":["`+line+`"]}`, 200, `"ssh_keys":["`+teamKey+`"]`)
	}
}

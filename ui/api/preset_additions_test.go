package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const sitePreset = `{"image":"tiny","user_data":"#cloud-config\nruncmd: [from-site]\ntimezone: UTC\n",
	"network":{"vlan":10,"routes":[{"to":"10.8.0.0/16","via":"10.0.0.1"}],"more":[{"vlan":30}]}}`

func TestEveryInstallAddsToItsPreset(t *testing.T) {
	r := newBatchRack(t, 2)
	r.ask("PUT /presets/site", sitePreset, 200)
	const own = `"preset":"site","settings":{"user_data":"#cloud-config\nruncmd: [from-web]\n","network":{"more":[{"vlan":40}]}}`
	for route, target := range map[string]string{"POST /plan": `{"machine_id":"ser0",`, "POST /batches/plan": `{"select":"ser",`} {
		ask := func(fields string, status int, texts ...string) {
			t.Helper()
			r.ask(route, target+fields+"}", status, texts...)
		}
		ask(own, 200, "from-site", "from-web", `"vlan":10`, `"vlan":30`, `"vlan":40`, "10.8.0.0/16", "!is replaced")
		ask(own+`,"without":["user_data","additional_networks"]`, 200, "!from-site", "from-web", `"vlan":10`, `!"vlan":30`, "10.8.0.0/16", "!is replaced")
		ask(own+`,"without":["network"]`, 200, "from-site", `!"vlan":10`, `!"vlan":30`, `"vlan":40`, "!is replaced")
		ask(`"preset":"site","without":["routes"]`, 200, `"vlan":30`, "!10.8.0.0/16")
		ask(own+`,"own_settings":true`, 200, "!from-site", "user data is replaced", "network is replaced")
		ask(own+`,"own_settings":true,"without":["routes"]`, 400, "body.without")

		ask(`"preset":"site","settings":{"user_data":"#cloud-config\ntimezone: CET\n"}`, 400, "preset site, line 3", "--without user-data")
		ask(`"preset":"site","settings":{"user_data":"#cloud-config\na: b: c\n"}`, 400, "user data, line 2, column 5", "!--without")
		ask(`"preset":"site","settings":{"network":{"more":[{"vlan":30,"dhcp":true}]}}`, 400, "--without additional-networks")
		ask(`"preset":"site","settings":{"network":{"routes":[{"to":"10.8.0.0/16","via":"10.0.0.2"}]}}`, 400, "--without routes")
		ask(`"preset":"site","settings":{"network":{"more":[{"vlan":5000}]}}`, 400, "!--without")
	}

	// A batch that asks for the same joins the task.
	r.ask("POST /tasks", `{"machine_id":"ser0",`+own+`}`, 201, "from-site", "from-web", "!is replaced")
	r.ask("POST /batches/plan", `{"machines":["ser0"],`+own+`}`, 200, "!different settings")

	r.ask("PUT /presets/file", `{"network_config":"version: 2\nethernets: {eth0: {dhcp4: true}}"}`, 200)
	r.ask("POST /plan", `{"machine_id":"ser1","preset":"file","settings":{"network":{"more":[{"vlan":40}]}}}`, 400, "--without network")
	r.ask("POST /plan", `{"machine_id":"ser1","preset":"file","settings":{"network":{"vlan":40}}}`, 200, "network is replaced")
}

func TestAnAllocationAddsToItsPreset(t *testing.T) {
	r, _ := newFullPool(t)
	r.as("ann", people.Admin).ask("PUT /presets/site", sitePreset, 200)
	const request = `{"count":1,"purpose":"tests","install":{"preset":"site","allow_lockout":true,
		"settings":{"user_data":"#cloud-config\ntimezone: CET\n"}`
	r.ask("POST /pools/lab/check", request+`}}`, 400, "preset site, line 3")
	r.ask("POST /pools/lab/check", request+`,"without":["user_data"]}}`, 200)
}

package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestOnlyAdminsChooseWhatAMachineBoots(t *testing.T) {
	r := newBatchRack(t, 1)
	const declared = "PUT /machines/02:00:00:00:07:01"
	admin := func(body string, status int, want ...string) {
		r.as("ann", people.Admin).ask(declared, body, status, want...)
	}
	operator := func(body string, status int, want ...string) {
		r.as("otto", people.Operator).ask(declared, body, status, want...)
	}

	operator(`{"dhcp":{"mtu":"9000"}}`, 200, `"dhcp":{"mtu":"9000"}`)
	for _, option := range []string{`"next_server":"10.77.0.9"`, `"boot_file":"a.efi"`, `"option.43":"u8:1"`,
		`"router":"10.77.0.9"`, `"dns":"{dns}"`, `"dns@02-00-00-00-07-01":"none"`} {
		operator(`{"dhcp":{`+option+`}}`, 403, "only an admin")
	}
	r.as("otto", people.Operator).ask("POST /machines/actions", `{"select":"ser","action":"edit","record":{"dhcp":{"next_server":"10.77.0.9"}}}`, 200, "refused", "only an admin")

	admin(`{"dhcp":{"next_server":"10.77.0.9"}}`, 200, `"dhcp":{"mtu":"9000","next_server":"10.77.0.9"}`)
	operator(`{"dhcp":{"next_server":""}}`, 403)
	operator(`{"macs":["02:00:00:00:07:02"]}`, 403, "its record sets next_server")
	operator(`{"dhcp":{"mtu":""}}`, 200, `"dhcp":{"next_server":"10.77.0.9"}`)
	admin(`{"dhcp":{"next_server":""}}`, 200, `!"dhcp"`)
}

func TestAFieldThatDHCPSendsNeedsAnAdmin(t *testing.T) {
	r := newBatchRack(t, 1)
	const declared = "PUT /machines/02:00:00:00:07:01"
	operator := func(body string, status int, want ...string) {
		r.as("otto", people.Operator).ask(declared, body, status, want...)
	}
	operator(`{"name":"a","gateway":"10.77.0.8","dhcp":{"hostname":"a"}}`, 200)
	r.as("ann", people.Admin).ask(declared, `{"dhcp":{"router":"{gateway}","dns":"{dns}"}}`, 200)
	operator(`{"gateway":"10.77.0.9"}`, 403, "only an admin")
	operator(`{"dns":["10.77.0.9"]}`, 403, "only an admin")
	operator(`{"name":"b","gateway":"10.77.0.8"}`, 200, "DHCP still sends the hostname a")
	operator(`{"dhcp":{"hostname":"{name}"}}`, 200)
	operator(`{"name":"10.0.0.21"}`, 200, "looks like an IP address")
	operator(`{"name":"c"}`, 200, "!DHCP still sends")
	operator(`{"dhcp":{"mtu@02:00:00:00:07:09":"9000"}}`, 400, "one of the machine's MACs")
}

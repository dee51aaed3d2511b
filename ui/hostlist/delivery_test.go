package hostlist

import (
	"fmt"
	"strings"
	"testing"
)

const partsHeaderLine = "SERIALNUM,SUB-ITEM,SUB-SERIAL\n"

var deliveryLists = []struct{ name, list, want string }{
	{"plain", "Serial Number,BMC MAC,BMC User,BMC Password\nS1,02:00:00:00:00:0A,root,0012\nS2,,root,=a;b\nS3,,root,1E5",
		"S1 02:00:00:00:00:0a root 0012 | S2 root =a;b | S3 root 1E5"},
	{"title and semicolons", "Order 17\n\nService Tag;iDRAC9 MAC Address;Username;Password\r\nS1;02-00-00-00-00-0a;root;\"=a;b\"\r\n", "S1 02:00:00:00:00:0a root =a;b"},
	{"only a MAC", "IPMI MAC,PWD\n3CECEF00000A,hunter2", "3c:ec:ef:00:00:0a hunter2"},
	{"only an address", "BMC IP,Password\n10.0.9.1,hunter2", "10.0.9.1 hunter2"},
	{"only a UUID", "UUID,XCC Password\n0b5c1a52-7e0f,hunter2", "0b5c1a52-7e0f hunter2"},
	{"other columns", "Chassis S/N,Address,Password,iLO Password\nS1,1 Main St,of-the-os,hunter2", "S1 hunter2"},
	{"the host's MAC", "mac,bmc_mac,bmc_password\n02:00:00:00:00:01,02:00:00:00:00:0a,hunter2", "02:00:00:00:00:0a 02:00:00:00:00:01 hunter2"},
	{"headings", ",BMC,,\nSerial,MAC,User,Password\nS1,02:00:00:00:00:0a,root,hunter2", "S1 02:00:00:00:00:0a root hunter2"},
	{"cables have no password", "Serial,BMC Password\nS1,hunter2\nC1,", "S1 hunter2"},
	{"YAML", "- {serial: S1, bmc: {mac: '02:00:00:00:00:0a', user: root, password: 0012}}", "S1 02:00:00:00:00:0a root 0012"},
	{"JSON", `[{"bmc_mac": "02:00:00:00:00:0a", "password": "1E5"}]`, "02:00:00:00:00:0a 1E5"},
	{"a row per part", "Order 17\nORDERNUM;SERIALNUM;SUB-ITEM;SUB-SERIAL\n7;S1;MAC-ADDRESS;020000000001\n7;S2;NUM-DEFPWD;0012\n" +
		"7;S1;MAC-IPMI-ADDRESS;02000000000A\n7;S1;NUM-DEFPWD;hunter2\n7;S1;NUM-DEFPWD;hunter2\n7;S1;MEM-DR4;\n7;C1;CBL-1;X",
		"S2 0012 | S1 02:00:00:00:00:0a hunter2"},

	{"two passwords among the parts", partsHeaderLine + "S1,NUM-DEFPWD,hunter2\nS1,NUM-DEFPWD,hunter3", "error: line 3"},
	{"a part without a serial", partsHeaderLine + "S1,MAC-IPMI-ADDRESS,02000000000A\n,NUM-DEFPWD,hunter2", "error: line 3"},
	{"a part that is no MAC", partsHeaderLine + "S1,MAC-IPMI-ADDRESS,hunter2\nS1,NUM-DEFPWD,x", "error: line 2"},
	{"a part with a separator", partsHeaderLine + "S1,NUM-DEFPWD,hunter2,b", "error: line 2"},
	{"parts without a password", partsHeaderLine + "S1,MAC-IPMI-ADDRESS,02000000000A", "error: no row has"},
	{"no header", "S1,02:00:00:00:00:0a,root,hunter2", "error: no BMC password column"},
	{"the OS password", "Serial,Root Password\nS1,hunter2", "error: no BMC password column"},
	{"rounded", "Serial,BMC Password\nS1,1.00E+05", "error: line 2"},
	{"unquoted separator", "Serial;BMC Password\nS1;=a;b", "error: line 2"},
	{"swapped cells", "Serial,BMC MAC,BMC Password\nS1,hunter2,02:00:00:00:00:0a", "error: line 2"},
	{"no ID", "Serial,BMC User,BMC Password\n,root,hunter2", "error: line 2"},
}

func describeDelivery(list string, columns ...string) string {
	d, err := ReadDelivery([]byte(list), columns)
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	var rows []string
	for _, b := range d.BMCs {
		rows = append(rows, fmt.Sprintln(b.Serial, b.BMCMAC, b.UUID, b.Address, strings.Join(b.OtherMACs, " "), b.User, string(b.Password)))
	}
	return strings.Join(strings.Fields(strings.Join(rows, " | ")), " ")
}

func TestDeliveryLists(t *testing.T) {
	t.Parallel()
	for _, c := range deliveryLists {
		got := describeDelivery(c.list)
		isWantedError := strings.HasPrefix(c.want, "error") && strings.HasPrefix(got, c.want) && !strings.Contains(got, "hunter2")
		if got != c.want && !isWantedError {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	got := describeDelivery("Port,Key\n02:00:00:00:00:0a,hunter2", "Port=bmc_mac", "Key=bmc_password")
	if want := "02:00:00:00:00:0a hunter2"; got != want {
		t.Errorf("with a mapping: got %q, want %q", got, want)
	}
}

func TestAWorkbooksPasswordsMustBeText(t *testing.T) {
	t.Parallel()
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	for cell, want := range map[string]string{text("0012"): "S1 0012", text("1E5"): "S1 1E5", "<c><v>12</v></c>": "error: line 2"} {
		sheet := "<row>" + text("Service Tag") + text("Password") + "</row><row>" + text("S1") + cell + "</row>"
		if got := describeDelivery(xlsx(sheet)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", cell, got, want)
		}
	}
}

package hostlist

import (
	"strings"
	"testing"
)

// merged is sheetOf with merged cells.
func merged(ranges string, rows ...string) string {
	var refs string
	for ref := range strings.FieldsSeq(ranges) {
		refs += `<mergeCell ref="` + ref + `"/>`
	}
	return xlsx(sheetData(rows...) + "<mergeCells>" + refs + "</mergeCells>")
}

var headedLists = []listCase{
	{"the BMC first", ",iDRAC,,Host,\nName,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "3 a M1 10.0.0.5 idrac-mac=M3 10.9.0.1", ""},
	{"the BMC last", "Order 17\n;Server;;iLO 5;;;\nName;MAC;IP;MAC;IP;User;Rack\na;M1;10.0.0.5;M3;10.9.0.1;root;r7", "4 a M1 10.0.0.5 ilo-5-mac=M3,rack=r7 10.9.0.1 root", ""},
	{"only the BMC has a heading", ",BMC,,,\nName,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "3 a M1 10.0.0.5 bmc-mac=M3 10.9.0.1", ""},
	{"no name repeats", ",,IPMI\nName,MAC,IP\na,M1,10.9.0.1", "3 a M1 10.9.0.1", ""},
	{"names in the upper row", "Name,Serial,Rack,iDRAC,,Host,\n,,,MAC,IP,MAC,IP\na,S1,r7,M3,10.9.0.1,M1,10.0.0.5", "3 a M1 S1 10.0.0.5 idrac-mac=M3,rack=r7 10.9.0.1", ""},
	{"one name in the upper row", "Name,iDRAC,,Host,\n,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "3 a M1 10.0.0.5 idrac-mac=M3 10.9.0.1", ""},
	{"fields above owners", "Name,MAC,,IP,\n,iDRAC,Host,iDRAC,Host\na,M3,M1,10.9.0.1,10.0.0.5", "3 a M1 10.0.0.5 idrac-mac=M3 10.9.0.1", ""},
	{"other networks", ",Storage,,NIC 2,Host,\nName,MAC,IP,MAC,MAC,IP\na,M3,10.1.0.5,M2,M1,10.0.0.5", "3 a M1 M2 10.0.0.5 storage-ip=10.1.0.5,storage-mac=M3", ""},
	{"headings that do not tell", ",Mgmt,,Data,\nName,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "", `"Mgmt MAC", "Mgmt IP", "Data MAC", "Data IP"`},
	{"headings above their last columns", ",Host,,iDRAC,\nIP,MAC,IP,MAC,Name\n10.0.0.5,M1,10.9.0.1,M3,a", "", "duplicate names"},
	{"the name after the BMC", ",,iLO,\nMAC,IP,IP,Name\nM1,10.0.0.5,10.9.0.1,a", "3 a M1 10.0.0.5 10.9.0.1", ""},
	{"no headings", "Name,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "", `"MAC (2)", "IP (3)", "MAC (4)", "IP (5)"`},
	{"one of two is empty", "name,ip,ip,mac\na,10.0.0.5,,M1", "2 a M1 10.0.0.5", "does not describe the BMC"},
	{"other spellings", "Name,MAC Address,IP Address,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "", "duplicate names"},
	{"a long heading", ",,iDRAC (VLAN 9)\nName,MAC,IP\na,M1,10.9.0.1", "3 a M1 10.9.0.1", ""},
	{"two cards", "name,mac,mac\na,M1,M2", "2 a M1 M2", "NICs of the same machine"},
	{"the name at both ends", "name,mac,name\na,M1,a", "2 a M1", "takes precedence"},
	{"a fact above", "BMC network;10.9.0.0/24\nMAC;IP\nM1;10.0.0.5", "3 M1 10.0.0.5", ""},
	{"a fact that mentions a BMC", "Firmware:,iDRAC 7,\nName,IP,MAC\na,10.0.0.5,M1", "3 a M1 10.0.0.5", ""},
	{"a password above", "iLO password;hunter2\nName;MAC\na;M1", "3 a M1", ""},
	{"a title", "iDRAC\nMAC,IP\nM1,10.0.0.5", "3 M1 10.0.0.5", ""},
	{"merged cells", merged("A1:A2 B1:C1 D1:E1", "Name|iDRAC||Host|", "|MAC|IP|MAC|IP", "a|M3|10.9.0.1|M1|10.0.0.5"), "3 a M1 10.0.0.5 idrac-mac=M3 10.9.0.1", "only sheet"},
	{"a merged heading ends", merged("B1:C1", "|iLO||", "Name|IP|User|MAC", "a|10.9.0.1|root|M1"), "3 a M1 10.9.0.1 root", "only sheet"},

	{"side by side", "Rack 1,,,,Rack 2\nName,MAC,IP,,Name,MAC,IP\na,M1,10.0.0.5,,b,M2,10.0.0.6\n,,,,c,M3,", "3 a M1 10.0.0.5; 3 b M2 10.0.0.6; 4 c M3", "2 side-by-side tables"},
	{"side by side without a gap", "Name,MAC,Name,MAC\na,M1,b,M2", "", "duplicate names"},
	{"a switch at the side", "Server,,,Switch,\nName,MAC,,Name,MAC\na,M1,,sw,M3", "3 a M1 switch-mac=M3,switch-name=sw", ""},
	{"one below the other", "name,mac,ip\na,M1,10.0.0.5\nHostname,MAC Address,IP\nb,M2,10.0.0.6\nname,iDRAC MAC,iDRAC IP\na,M3,10.9.0.1", "2 a M1 10.0.0.5; 4 b M2 10.0.0.6; 5 !; 6 !", "header on line 5"},

	{"Omnia", "SERVICE_TAG,HOSTNAME,ADMIN_MAC,ADMIN_IP,BMC_IP\nS1,a,M1,10.0.0.5,10.9.0.1", "2 a M1 S1 10.0.0.5 10.9.0.1", ""},
	{"an admin's address", "name,mac,admin_ip\na,M1,10.9.0.1", "2 a M1 admin_ip=10.9.0.1", ""},
	{"Windows DHCP", "#TYPE x\nScopeId,IPAddress,Name,ClientId\n10.0.0.0,10.0.0.5,a,52-54-00-00-07-01", "3 a M1 10.0.0.5 scopeid=10.0.0.0", ""},
	{"Bifrost's CSV", "M1,root,hunter2,10.9.0.1,1,8192,a,10.0.0.5", "", "column 2 appears to contain usernames"},
	{"TripleO's CSV", "ipmi,10.9.0.1,admin,hunter2,M1\nipmi,10.9.0.2,admin,hunter2,M2", "", "belong to BMCs"},
	{"an unknown header", "Kiste,Karte\na,M1", "2 a M1", "header on line 1 was not recognized"},
	{"only the BMC's MAC", "Asset no,iDRAC MAC\n17,M3", "", `map one of "Asset no", "iDRAC MAC"`},
	{"a mistyped first host", "a,52:54:00\nb,M2", "1 !mac; 2 b M2", "no header"},
}

func TestHeaders(t *testing.T) {
	t.Parallel()
	for _, c := range headedLists {
		t.Run(c.name, c.check)
	}
}

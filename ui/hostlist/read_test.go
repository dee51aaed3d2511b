package hostlist

import (
	"archive/zip"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// In the lists below, M1 to M3 stand for MACs.
var (
	withMACs    = strings.NewReplacer("M1", "52:54:00:00:07:01", "M2", "52:54:00:00:07:02", "M3", "52:54:00:00:07:03")
	withoutMACs = strings.NewReplacer("52:54:00:00:07:0", "M")
)

type listCase struct {
	name, list string
	rows       string // each with its line, then its values or "!" and the column at fault
	says       string // part of an error, a problem or a warning; without it there must be none
}

var lists = []listCase{
	{"Excel", "\uFEFFhostname,mac,ip_address,netmask,labels\r\na,52-54-00-00-07-01,10.0.0.5,255.255.254.0,\"role=w,row=B\"\r\n", "2 a M1 10.0.0.5/23 role=w,row=B", ""},
	{"EKS Anywhere", "hostname,bmc_ip,bmc_username,bmc_password,mac,nameservers,labels\na,10.9.0.1,root,hunter2,M1,10.0.0.2|10.0.0.3,type=cp|x=y\nb,10.9.0.2,hunter2,M2,,", "2 a M1 10.0.0.2 10.0.0.3 type=cp,x=y 10.9.0.1 root; 3 !labels", "only an admin"},
	{"password in a URL", "mac,bmc\nM1,ipmi://root:hunter2@10.9.0.1", "2 M1 ipmi://10.9.0.1", "were ignored"},
	{"NetBox", "Name,Rack,Position (U),Serial number,IP Address,Tags,Asset tag\na,R7,12.0,S1,10.0.0.5/24,\"gpu,Big Mem\",7", "2 a S1 10.0.0.5/24 asset-tag=7,big-mem=true,gpu=true,rack=R7,unit=12", ""},
	{"delivery list", "Order: 17\nName;Anna\nPO;450000123456\n;;\n#;Service Tag;iDRAC MAC;NIC1 MAC;PXE MAC\n1;S1;M3;M1;M2", "6 M2 M1 S1 idrac-mac=M3", `"#" was skipped`},
	{"sep line", "sep=!\nname!mac\n# gone\na!M1\nname!mac\nb!M2", "4 a M1; 6 b M2", ""},
	{"header in a comment", "# name and mac of each host\n# name\tmac\na\tM1\n#\tb\tM2", "3 a M1", "line 4 was skipped as a comment"},
	{"a host as a comment", "mac,name\n#M1,a\nM2,b", "3 b M2", "line 2 was skipped as a comment"},
	{"a serial as a comment", "name,serial\n#a,S1\nb,S2", "3 b S2", "line 2 was skipped as a comment"},
	{"a remark with a comma", "name,serial\n# rack 7, top\nb,S2", "3 b S2", ""},
	{"asset numbers", "asset-tag,mac\n#1001,M1\n\"#1002\",M2", `2 !; 3 M2 asset-tag="#1002"`, "a host or a comment"},
	{"MACs below a title", "MAC addresses:\n  M1\n  M2", "2 M1; 3 M2", ""},
	{"a title with brackets", "Rack 7: [draft]\nDelivered by: Anna\nname,mac\na,M1", "4 a M1", ""},
	{"Markdown", "| Name | MAC |\n|---|---|\n| a | M1 |", "3 a M1", ""},
	{"aligned", "Host Name   MAC Address   IP\na     M1   -\nb    M2", "2 a M1; 3 !IP", "use - for"},
	{"no header", "Rack 7\nM1,10.0.0.5,a,hunter2\nM2,10.0.0.6,b,hunter2", "2 a M1 10.0.0.5; 3 b M2 10.0.0.6", "column 3 as name"},
	{"no header, bare MACs", "a,525400000701\nb,525400000702", "1 a M1; 2 b M2", "no header"},
	{"ethers", "M1 a\nM2  b", "1 a M1; 2 b M2", "no header"},
	{"scanned MACs", "525400000701\n525400000702", "1 M1; 2 M2", "no header"},
	{"serials", "S/N\n0012\n=\"0013\"\n'0014", "2 0012; 3 0013; 4 0014", ""},
	{"Windows-1252", "mac;note\nM1;Z\xfcrich \x80\nM2;Bern", "2 !note; 3 M2 Bern", "not valid UTF-8"},
	{"Windows-1252 in a label's name", "mac;Contrase\xf1a\nM1;hunter2\nM2;", "2 !Contrase\uFFFDa; 3 M2", "not valid UTF-8"},
	{"Windows-1251 beside a known name", "mac;IP \xf8\xeb\xfe\xe7\xe0\nM1;10.0.0.1", "2 !IP " + strings.Repeat("\uFFFD", 5), "not valid UTF-8"},
	{"Windows-1252 in a comment", "# B\xfcro\nhost a { hardware ethernet M1; }", "2 a M1", ""},
	{"Windows-1252 in an option", "host a { hardware ethernet M1; option domain-name \"b\xfcro\"; }", "1 !domain-name", "not valid UTF-8"},
	{"Windows-1252 in YAML", "# B\xfcro\n- {mac: M1, note: K\xf6ln}\n- {mac: M2}", "2 !note; 3 M2", "not valid UTF-8"},
	{"Windows-1252 in JSON", "[{\"mac\": \"M1\", \"note\": \"K\xf6ln\"},\n{\"mac\": \"M2\"}]", "1 !note; 2 M2", "not valid UTF-8"},
	{"U+FFFD in UTF-8", "mac;note\nM1;Z\uFFFDrich", "2 M1 Z\uFFFDrich", ""},
	{"labels", "mac;labels\nM1;role=w rack=r 7, old=, env:prod", `2 M1 env=prod,old="",rack="r 7",role=w`, ""},
	{"two lines in a cell", "mac,note\n\"M1\nM2\",\"19\"\" wide\"\nM3,19\"", `2 M1 M2 19" wide; 4 M3 19"`, ""},
	{"unclosed quote", "mac,note\nM1,\"open\nM2,\"x\"\nM3,\"open", "2 !note; 3 M2 x; 4 !note", "missing closing quote"},
	{"quote closed by another row", "mac,note\nM1,\"open\nM2,19\"", "2 M1 open M2,19", "look like hosts"},
	{"a note with a MAC", "mac,note\nM1,\"new NIC\nport 1, old, M3\"\nM2,", "2 M1 new NIC port 1, old, M3; 4 M2", "look like hosts"},
	{"unquoted separator", "mac,labels\nM1,a=b,c=d\nM2,,,", "2 !3; 3 M2", "quote any value"},
	{"mangled cells", "mac;serial;ip\n5,254E+11\n1122334455\nM1;1.23457E+15\nM2;;192168100101\n#REF!;S1\nM3;12E4567;N/A", "2 !mac; 3 !mac; 4 !serial; 5 !ip; 6 !mac; 7 M3 12E4567", "001122334455"},
	{"footer", "serial,qty\nS1,1\nTotal,1\nThank you for your order", "2 S1 qty=1", "line 4 was skipped"},
	{"comma in a password", "mac,password,note\nM1,a,hunter2,", "2 !4", "quote any value"},
	{"masks", "mask,mac,ip\n255.0.255.0,M1,10.0.0.5\n16,M2,10.0.0.6/24\n/24,M3,10.0.0.7", "2 !mask; 3 !mask; 4 M3 10.0.0.7/24", "conflicts with"},

	{"YAML", "base: &b\n  rack: 07\nmachines:\n- <<: *b\n  serial: 0012345\n  labels: {v: 1.10, ok: no}\n  macs:\n  - M1\n- name: b\n- {mac: 'M3', bmc: {address: h, password: hunter2}}\nother: 1", "4 M1 0012345 ok=no,rack=07,v=1.10; 9 b; 10 M3 h", "base"},
	{"YAML with an open quote", "- mac: M1\n- name: \"open\n- mac: M3", "", "quoted scalar that starts on line 2"},
	{"YAML with a tab", "- mac: M1\n  bmc:\n  \taddress: 10.9.0.1", "", "line 3, column 3: this line is indented with a tab"},
	{"YAML with a tab at its start", "Rack 1:\n\t- mac: M1", "", "line 2, column 1: this line is indented with a tab"},
	{"YAML that lost an indentation", "machines:\n  - mac: M1\ndisk: /dev/sdb\n  - mac: M2", "", "line 4"},
	{"YAML that lost its last indentation", "machines:\n  - mac: M1\ndisk: /dev/sdb", "2 M1", `skipped: "disk"`},
	{"YAML that contains itself", "- &a {mac: M1, note: *a}", "", "line 1: this alias is inside"},
	{"YAML below any key", "Zürich:\n  - name: a\n    mac: M1", "2 a M1", "Zürich"},
	{"YAML below several words", "Rack 1, Łódź:\n- {name: a,\n  mac: M1}", "2 a M1", "Rack 1"},
	{"YAML in brackets below any key", "Rack 1: [\n{mac: M1}]", "2 M1", "Rack 1"},
	{"YAML with an open quote below any key", "Rack 1:\n- name: \"a\n  mac: M1", "", "starts on line 2"},
	{"YAML with a label twice", "- mac: M1\n  labels:\n    rack: a\n    rack: b", "1 !", `duplicate key "rack" on line 4`},
	{"a title that looks like YAML", "Ship to:\n  Attn: Anna\nname,mac\na,M1", "4 a M1", ""},
	{"YAML with empty brackets", "Rack 1:\n  []\nRack 2:\n  [{mac: M1}]", "4 M1", "Rack 2"},
	{"YAML after text", "Über uns: |\n  x\nmachines:\n  - mac: M1", "4 M1", ""},
	{"YAML of one with long keys", "Serial number: S1\nMAC address: M1", "1 M1 S1", ""},
	{"YAML by name", "---\nhosts:\n  a:\n    mac: M1\n  b: M2\n---\n- mac: M3", "3 a M1; 5 b M2; 7 M3", ""},
	{"YAML of one", "name: a\nmac: M1\nnote: |\n  x\n  y\n", "1 a M1 x y", ""},
	{"YAML without a dash", "- mac: M1\n  mac: M2\n- mac: M3", "1 !; 3 M3", `duplicate key "mac" on line 2`},
	{"YAML pasted", "- name: a\n\u00a0 mac: M1\n- mac: M2", "", "line 2, column 1: found a non-breaking space"},
	{"reservations", "reservations:\n  - {machine: 5254.0000.0701, address: 10.0.0.5}\n  - {machine: \"52:54:00:12:34:6O\"}\n  - {machine: 0012345}", "2 M1 10.0.0.5; 3 !mac; 4 0012345", "the letter O"},
	{"JSON", "[{\"serial\": 12345678901234567890, \"note\": null},\n7,\n{\"macs\": [\"M1\"]}]", "1 12345678901234567890; 2 !; 3 M1", "invalid host entry"},
	{"JSON lines", `{"mac":"M1"}` + "\n" + `{"mac":"M2"}`, "1 M1; 2 M2", ""},
	{"a page of the API", `{"machines":[{"id":"m-1","name":"a","ids":{"macs":["M1"]}}],"next_cursor":"m-1"}`, "1 a M1", "other pages"},
	{"MAAS", `[{"hostname":"a","boot_interface":{"name":"eth0","mac_address":"M1"},"zone":{"name":"z"},"tag_names":["gpu"]}]`, "1 a M1 gpu=true,zone=z", "boot_interface.name"},
	{"broken JSON", "[\n{\"mac\": \"M1\" \"name\": \"a\"}]", "", "line 2, column 29: invalid JSON: expected a comma"},

	{"dnsmasq", "domain-needed\ndhcp-host = a,01-M1,M2,id:*,set:x,[::5],10.0.0.5,12h # c\ndhcp-host=M3,ignore\ndhcp-host=52:54:*:*:*:*,b\ndhcp-hots=M3", "2 a M1 M2 10.0.0.5; 4 !mac; 5 !", "line 3 was skipped"},
	{"dhcp-hostsfile", "M1,a\nM2,set:x,10.0.0.6,b", "1 a M1; 2 b M2 10.0.0.6", ""},
	{"ISC", `option routers 10.9.9.9; option domain-name-servers ns.example.org, 10.0.0.2; include "more";
		subnet 10.0.0.0 netmask 255.255.255.0 { option routers 10.0.0.1; }
		host x { hardware ethernet 52:54:0:0:7:1; fixed-address 10.0.0.5; filename "#};"; option host-name "a"; } # host y {
		group { option routers 10.0.0.9; host b
		{ Hardware Ethernet M2; fixed-address 10.0.0.6; } }`, "3 a M1 10.0.0.5/24 10.0.0.1 10.0.0.2; 4 b M2 10.0.0.6/24 10.0.0.9 10.0.0.2", "the file included on"},
	{"broken ISC", "host a { hardware ethernet M1 fixed-address 10.0.0.5; }\nhost b { hardware ethernet M2;\nhost c { filename \"x; }\nhost d { hardware ethernet M3; }", "1 !; 2 !; 3 !; 4 d M3", "semicolon"},
	{"Kea", `// Kea
		{"Dhcp4": { /* a
		b */ "loggers": <?include "l"?>, "shared-networks": [{"option-data": [{"code": 3, "data": "10.0.0.1"}], "subnet4": [{"subnet": "10.0.0.0/24",
		"reservations": [{"hw-address": "M1", "ip-address": "10.0.0.5", "hostname": "a.lab."}, # c
		{"duid": "01:02"},]}]}]}}`, "4 a.lab M1 10.0.0.5/24 10.0.0.1; 5 !hw-address", "the file included on"},

	{"fenced", "```yaml\n- mac: M1\n```\n", "2 M1", ""},
	{"empty", "\r\n", "", "is empty"},
	{"prose", "Dear Anna", "", "name,mac,ip"},
	{"xls", "\xd0\xcf\x11\xe0", "", "Save As"},
	{"ods", zipped("content.xml", ""), "", "Save As"},
	{"deep JSON", "[\n" + strings.Repeat("[", 100), "", "fewer levels of nesting"},
	{"xlsx", xlsx(`<sheetData><row r="2"><c r="B2" t="s"><v>0</v></c><c t="s"><v>1</v></c><c t="inlineStr"><is><t>Rack</t></is></c></row>
		<row r="4"><c r="B4"><v>5.25400000701E11</v></c><c s="1"><v>123</v></c><c t="str"><f>X1</f><v>r7</v></c></row>
		<row><c r="C5"><v>77</v></c></row><row><c r="C6"><v>1.23456789012345E+18</v></c></row></sheetData>
		<mergeCells><mergeCell ref="D4:D5"/></mergeCells>`), "4 M1 00123 rack=r7; 5 77 rack=r7; 6 !Serial", `only sheet "Hosts"`},
	{"damaged xlsx", xlsx("<row>"), "", "corrupt"},
}

func zipped(namesAndContents ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for file := range slices.Chunk(namesAndContents, 2) {
		w, _ := z.CreateHeader(&zip.FileHeader{Name: file[0]})
		fmt.Fprint(w, file[1])
	}
	z.Close()
	return b.String()
}

func xlsx(sheet string) string {
	return zipped(
		"xl/workbook.xml", `<workbook><sheets><sheet name="Cover" r:id="a"/><sheet name="Old" state="hidden" r:id="b"/><sheet name="Hosts" r:id="b"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels", `<Relationships><Relationship Id="a" Target="a.xml"/><Relationship Id="b" Target="/xl/b.xml"/>
			<Relationship Type="x/sharedStrings" Target="s.xml"/><Relationship Type="x/styles" Target="f.xml"/></Relationships>`,
		"xl/s.xml", `<sst><si><r><t>M</t></r><r><t>AC</t></r><rPh><t>x</t></rPh></si><si><t>Serial</t></si></sst>`,
		"xl/f.xml", `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="00000"/></numFmts><cellXfs><xf/><xf numFmtId="164"/></cellXfs></styleSheet>`,
		"xl/a.xml", "<worksheet/>", "xl/b.xml", "<worksheet>"+sheet+"</worksheet>")
}

func (c listCase) check(t *testing.T) { c.checkWith(t, nil) }

func (c listCase) checkWith(t *testing.T, columns []string) {
	t.Parallel()
	if !strings.HasPrefix(c.list, "PK") {
		c.list = withMACs.Replace(c.list)
	}
	list, err := ReadWith([]byte(c.list), Options{UnknownAsLabels: true, Columns: columns})
	if err != nil {
		list = &List{Warnings: []string{err.Error()}}
	}
	var rows []string
	said := strings.Join(list.Warnings, "\n")
	for _, r := range list.Rows {
		text := fmt.Sprintln(r.Line, r.Name, strings.Join(r.MACs, " "), r.Serial, r.Address, r.Gateway, strings.Join(r.DNS, " "), joinLabels(r.Labels), r.Note, r.BMC, r.BMCUser)
		if r.Problem != "" {
			text, said = fmt.Sprint(r.Line, " !", r.Column), said+"\n"+r.Problem
		}
		rows = append(rows, strings.Join(strings.Fields(withoutMACs.Replace(text)), " "))
	}
	if got := strings.Join(rows, "; "); got != c.rows {
		t.Errorf("got  %.500s\nwant %s", got, c.rows)
	}
	if !strings.Contains(said, c.says) || c.says == "" && said != "" || strings.Contains(said, "hunter2") {
		t.Errorf("said %.500q, want %q", said, c.says)
	}
}

func TestRead(t *testing.T) {
	t.Parallel()
	for _, c := range lists {
		t.Run(c.name, c.check)
	}
}

func TestUnknownColumnsAreOnlyNamed(t *testing.T) {
	t.Parallel()
	list, err := ReadWith([]byte("serial,Vendor,Root PW\nS1,Dell,hunter2"), Options{})
	if err != nil || list.Rows[0].Labels != nil || !slices.Equal(list.UnknownColumns, []string{"Vendor"}) {
		t.Errorf("%+v, %v", list, err)
	}
}

func TestASkippedColumnNeedNotBeUTF8(t *testing.T) {
	t.Parallel()
	list, err := ReadWith([]byte("serial;Bestellt von;Contrase\xf1a\r\nS1;M\xfcller;hunter2\r\n"), Options{})
	if err != nil || list.Rows[0].Problem != "" || list.Rows[0].Serial != "S1" || list.Columns[2].Example != "" {
		t.Errorf("got %+v (%v), want host S1, and no example of the column with an unreadable name", list, err)
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range slices.Concat(lists, passwordLists, nestedLists, headedLists) {
		f.Add(withMACs.Replace(c.list))
	}
	for _, c := range slices.Concat(serverFiles, nicLists) {
		f.Add(withMACs.Replace(c.list))
	}
	for _, c := range deliveryLists {
		f.Add(c.list)
	}
	f.Fuzz(checkRows)
}

// A changed ZIP file fails its checksum, so FuzzRead does not reach the sheets.
func FuzzSheet(f *testing.F) {
	f.Add(`<row r="1"><c r="A1" t="s"><v>0</v></c><c t="s"><v>1</v></c></row><row><c s="1"><v>1</v></c></row><mergeCell ref="A1:B2"/>`)
	f.Fuzz(func(t *testing.T, sheet string) { checkRows(t, xlsx(sheet)) })
}

func checkRows(t *testing.T, text string) {
	if d, err := ReadDelivery([]byte(text), nil); err == nil && d.BMCs[0].Password == "" {
		t.Errorf("a delivered BMC without a password: %+v", d.BMCs[0])
	}
	list, err := ReadWith([]byte(text), Options{UnknownAsLabels: true, Passwords: true})
	if err != nil {
		return
	}
	for _, r := range list.Rows {
		if r.Line < 1 || r.Problem == "" && r.Name+r.Serial == "" && r.MACs == nil {
			t.Errorf("a row without a line or an identity: %+v", r)
		}
		isLegacy := list.Format != "xlsx" && !utf8.ValidString(text)
		if isLegacy && r.Problem == "" && strings.Contains(fmt.Sprint(r.Host, string(r.BMCPassword)), "\uFFFD") {
			t.Errorf("a row stores a byte that is not UTF-8: %+v", r)
		}
	}
}

func TestLongYAMLIsReadInAnyLayout(t *testing.T) {
	t.Parallel()
	const hosts = 2000
	for _, c := range []struct{ start, host, end string }{
		{"all:\n  children:\n    köln:\n      hosts:\n", "        n%d:\n          serial: S%[1]d\n", ""},
		{"machines: [", "{name: n%d, serial: S%[1]d, labels: {rack: r7}}, ", "]"},
	} {
		text := []byte(c.start)
		for i := range hosts {
			text = fmt.Appendf(text, c.host, i)
		}
		list, err := ReadWith(append(text, c.end...), Options{})
		if err != nil || len(list.Rows) != hosts || list.Rows[hosts-1].Serial != "S1999" {
			t.Errorf("%q: %v", c.host, err)
		}
	}
}

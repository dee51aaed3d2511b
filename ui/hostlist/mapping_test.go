package hostlist

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var mappedLists = []struct {
	columns string // with a bar between them
	listCase
}{
	{"Kiste=name|karte nr=mac|Halle=label:room|Farbe=label|IP=-", listCase{"a table", "Kiste;Karte-Nr.;Halle;Farbe;IP\na;M1;2;rot;x", "2 a M1 farbe=rot,room=2", ""}},
	{"Inventar=serial", listCase{"no MACs", "Inventar,Rack\nS1,r7", "2 S1 rack=r7", ""}},
	{"2=serial", listCase{"by number, no name known", "Nr,Inventar\n1,S1", "2 S1 nr=1", "line 1 was treated as the header"}},
	{"other=name", listCase{"before what is known", "name,other,mac\nx,a,M1", "2 a M1", `"other" takes precedence`}},
	{"2=-|IP (3)=bmc", listCase{"repeated names", "Name,MAC,IP,MAC,IP\na,M3,10.9.0.1,M1,10.0.0.5", "2 a M1 10.0.0.5 10.9.0.1", ""}},
	{"5=name|6=ip|4=bmc", listCase{"no header", "M1,root,hunter2,10.9.0.1,a,10.0.0.5", "1 a M1 10.0.0.5 10.9.0.1", "column 1 as mac;"}},
	{"1=mac", listCase{"no guess beside users", "M1,root,hunter2,10.9.0.1,a,10.0.0.5", "1 M1", "column 3 was skipped"}},
	{"Kiste=name|Karte=mac", listCase{"a sheet", sheetOf("Kiste|Karte", "a|M1"), "2 a M1", "only sheet"}},
	{"id=name|info.wires.hw=mac|info.cpu=label:cpu", listCase{"paths", "boxes:\n- id: a\n  info: {cpu: 8, wires: [{hw: M1}, {hw: M2}]}", "2 a M1 M2 cpu=8", `"boxes"`}},
	{"spec.wiring.left.mac=mac", listCase{"a manifest", "apiVersion: x/v1\nkind: Box\nmetadata: {name: a}\nspec: {wiring: {left: {mac: M1}}}", "1 a M1", ""}},
	{"driver_info.ipmi_address=-", listCase{"a path to nothing", "- {mac: M1, driver_info: {ipmi_address: 10.9.0.1}}", "1 M1", ""}},
	{"Karte=mac", listCase{"no such column", "name,card\na,M1", "", `column "Karte" not found; available columns: "name", "card"`}},
	{"9=mac", listCase{"no such number", "name,card\na,M1", "", `column "9" not found`}},
	{"card=mca", listCase{"no such field", "name,card\na,M1", "", "use one of name, mac, serial"}},
	{"card", listCase{"no field", "name,card\na,M1", "", "ADMIN_MAC=mac"}},
	{"card=mac|Card=note", listCase{"twice", "name,card\na,M1", "", "mapped twice"}},
	{"Root PW=note", listCase{"a password", "mac,Root PW\nM1,hunter2", "", "only be mapped to bmc_password"}},
	{"2=label:x", listCase{"a password by number", "mac,Root PW\nM1,hunter2", "", "only be mapped to bmc_password"}},
}

func TestMapping(t *testing.T) {
	t.Parallel()
	for _, c := range mappedLists {
		t.Run(c.name, func(t *testing.T) { c.checkWith(t, strings.Split(c.columns, "|")) })
	}
}

func TestColumnsAreListed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ list, mapping, want string }{
		{"Host,Rack,Farbe,Geheim,iLO\na,r7,rot,hunter2,ipmi://root:hunter2@h", "Geheim=bmc_password", "Host=name(a) Rack=label:rack(r7) Farbe=(rot) Geheim=bmc_password() iLO=bmc()"},
		{"Kiste;Inventar;Kennwort\na;S1;hunter2", "", "refused: Kiste=(a) Inventar=(S1) Kennwort=()"},
		{"M1,root,hunter2,10.9.0.1", "", "refused: 1=(M1) 2=() 3=() 4=(10.9.0.1)"},
		{"- {name: a, ports: [{address: M1}], x: {y: 1, z: {password: hunter2}}}", "", "name=name(a) x.y=(1) x.z.password=() ports.address=mac(M1)"},
		{"boxes:\n- {id: a, info: {hw: M1}}", "", "refused: id=(a) info.hw=(M1)"},
	} {
		list, err := ReadWith([]byte(withMACs.Replace(c.list)), Options{Passwords: true, Columns: strings.Fields(c.mapping)})
		var got []string
		if refusal, ok := errors.AsType[*ColumnsError](err); ok {
			list, got = &List{Columns: refusal.Columns}, []string{"refused:"}
		} else if err != nil {
			t.Fatal(err)
		}
		for _, column := range list.Columns {
			got = append(got, fmt.Sprintf("%s=%s(%s)", column.Name, column.Field, withoutMACs.Replace(column.Example)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("got  %s\nwant %s", strings.Join(got, " "), c.want)
		}
	}
}

func FuzzMapping(f *testing.F) {
	for _, c := range mappedLists {
		f.Add(withMACs.Replace(c.list), c.columns)
	}
	for _, c := range slices.Concat(nestedLists, headedLists) {
		f.Add(withMACs.Replace(c.list), "name=note")
	}
	f.Fuzz(func(t *testing.T, text, mapping string) {
		list, err := ReadWith([]byte(text), Options{Passwords: true, Columns: strings.Split(mapping, "|")})
		if err != nil {
			return
		}
		for _, c := range list.Columns {
			if c.Secret && c.Example != "" {
				t.Errorf("a secret is shown: %+v", c)
			}
		}
	})
}

package hostlist

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

// sheetOf makes a workbook whose rows are given as XML, or as text with a bar between the cells.
func sheetOf(rows ...string) string { return xlsx(sheetData(rows...)) }

func sheetData(rows ...string) string {
	var b strings.Builder
	for _, row := range rows {
		b.WriteString("<row>")
		for text := range strings.SplitSeq(withMACs.Replace(row), "|") {
			if !strings.HasPrefix(text, "<c") {
				text = `<c t="inlineStr"><is><t>` + text + `</t></is></c>`
			}
			b.WriteString(text)
		}
		b.WriteString("</row>")
	}
	return "<sheetData>" + b.String() + "</sheetData>"
}

// In these cases, rows has each row's password in brackets, or "!" and the column at fault.
var passwordLists = []listCase{
	{"as typed", "mac,bmc_password\nM1,007\nM2,a\"b'c\nM3,\"a,\"\"b\"\"\"", `[007] [a"b'c] [a,"b"]`, "is used for BMC passwords"},
	{"spaces", "mac,bmc_password\nM1, hunter2 \nM2,\" hunter2\"\nM3,  ", "[ hunter2 ] [ hunter2] []", "were preserved"},
	{"padding", "mac, bmc_password\nM1, hunter2\nM2, \" hunter2\"", "[hunter2] [ hunter2]", "trimmed as padding"},
	{"padded rows", "mac,name,bmc_password\nM1, a, hunter2", "[hunter2]", "trimmed as padding"},
	{"aligned", "mac   bmc_password\nM1    hunter2\nM2    \"a b\"\nM3    a b", "[hunter2] [a b] [a b]", "is used for BMC passwords"},
	{"marks for text", "mac,bmc_password\nM1,'007\nM2,=\"007\"", `['007] [="007"]`, "was kept"},
	{"placeholders", "mac,bmc_password\nM1,-\nM2,********\nM3,", "[] [] []", "treated as empty"},
	{"mangled", "mac,bmc_password\nM1,#NAME?\nM2,1.23457E+15", "!bmc_password !bmc_password", "as text"},
	{"two lines", "mac,bmc_password\nM1,\"hunter2\n\"", "!bmc_password", "line break"},
	{"too long", "mac,bmc_password\nM1," + strings.Repeat("hunter2", 40), "!bmc_password", "longer than"},
	{"Windows-1252", "mac,bmc_password\nM1,hunter2\xfc\nM2,plain", "!bmc_password [plain]", "unknown encoding"},
	{"damaged by an earlier conversion", "mac,bmc_password\nM1,hunter2\uFFFD\nM2,plain", "!bmc_password [plain]", "unknown encoding"},
	{"two columns", "mac,bmc_password,iLO password\nM1,a,a\nM2,,b\nM3,hunter2,c", "[a] [b] !iLO password", "different BMC password"},
	{"first column", "bmc_password,mac\n#hunter2,M1\n\"#a\",M2", "[#a]", "line 2 was skipped as a comment"},

	{"bare, after the BMC's user", "mac,iLO user,Password\nM1,root,hunter2", "[hunter2]", `follows "iLO user"`},
	{"bare, elsewhere", "mac,bmc,password\nM1,10.9.0.1,hunter2", "[]", "rename it to bmc_password"},
	{"bare, twice", "mac,bmc_user,password,login,password\nM1,root,hunter2,ann,hunter2", "[]", "rename it to bmc_password"},
	{"bare, beside the BMC's", "mac,bmc_user,password,bmc_password\nM1,root,hunter2,a", "[a]", "rename it to bmc_password"},
	{"bare, in YAML", "- mac: M1\n  bmc_user: root\n  password: hunter2", "[]", "rename it to bmc_password"},
	{"root's", "mac,bmc_user,root_password\nM1,root,hunter2", "[]", "never stored"},

	{"slipped into a MAC", "name,mac,bmc_password\nhunter2,hunter2,", "!mac", "value hidden"},
	{"slipped into an address", "mac,ip,bmc_password\nM1,hunter2,\nM2,hunter2/24,\nM3,10.0.0.5/hunter2,", "!ip !ip !ip", "value hidden"},
	{"slipped into a note", "mac,note,bmc_password\nM1,hunter2,\nM2,,hunter2", "!note [hunter2]", "are shifted"},
	{"slipped into labels", "mac,tags,x,root_pw\nM1,hunter2,,\nM2,,hunter2,\nM3,,,hunter2", "!tags !x []", "are shifted"},
	{"vendors' defaults", "serial,bmc_user,bmc_password\nS1,USERID,USERID\nS234567,USERID,S234567", "[USERID] [S234567]", "is used for BMC passwords"},
	{"swallowed row", "name,note,bmc_password\na,\"open,hunter2\nb,19\",x", "!note", "later row"},
	{"joined lists", "name,mac,note\na,M1,x\nname,mac,iLO password\nb,M2,hunter2\nname,mac,note\nc,M3,x", "[] ! ! []", "header on line 3"},
	{"header that is not understood", "Karte,Root Passwort\nM1,hunter2", "[]", "column 1 as mac;"},
	{"pasted", "mac,bmc_password\nM1,a\u00a0b", "[a\u00a0b]", "were preserved"},
	{"labels", "mac,labels,label:ipmi_pass\nM1,\"password=hunter2,bypass=on\",hunter2", "[]", "labels are visible"},

	{"xlsx", sheetOf("MAC|BMC Password", "M1| hunter2 ", `M2|<c s="1"><v>7</v></c>`, "M3|<c><v>123456789012345</v></c>"), "[ hunter2 ] [00007] [123456789012345]", "leading zeros"},
	{"xlsx values", sheetOf("MAC|BMC Password", "M1|<c><v>1.5</v></c>", `M2|<c t="b"><v>1</v></c>`, "M3|<c><v>1234567890123456</v></c>"), "!BMC Password !BMC Password !BMC Password", "as text"},
	{"xlsx slipped", sheetOf("MAC|BMC Password|Note", "M1|root|hunter2|spare"), "!4", "in the wrong cell"},

	{"YAML numbers", "- {mac: M1, bmc_password: 0012}\n- {mac: M2, bmc_password: 1_0.10}\n- {mac: M3, bmc: {password: 0x1F}}", "[0012] [1_0.10] [0x1F]", "is used for BMC passwords"},
	{"YAML text", "- mac: M1\n  bmc_password: ' it''s '\n- mac: M2\n  bmc_password: &p a#b # old\n- mac: M3\n  bmc_password: *p", "[ it's ] [a#b] [a#b]", "is used for BMC passwords"},
	{"YAML words", "- {mac: M1, bmc_password: none}\n- {mac: M2, bmc_password: True}\n- {mac: M3, bmc_password: null}", "[none] [True] []", "is used for BMC passwords"},
	{"YAML comments", "- mac: M1\n  bmc_password: #hunter2\n- mac: M2\n  bmc:\n    password: a #hunter2", "!bmc_password !bmc.password", "put it in quotes"},
	{"YAML signs", "- mac: M1\n  bmc_password: !x hunter2\n- mac: M2\n  bmc_password: [hunter2]\n- {mac: M3, bmc_password: a,hunter2}", "!bmc_password !bmc_password !bmc_password", "put it in quotes"},
	{"YAML without a space", "- mac: M2\n  bmc_password:hunter2", "", "invalid YAML"},
	{"YAML without a space in braces", "- {mac: M1, bmc_password:hunter2}", "", "space after this colon"},
	{"YAML with @", "- mac: M1\n  bmc_password: @hunter2", "", "invalid YAML"},
	{"YAML with |", "- mac: M1\n  bmc_password: |hunter2", "", "invalid YAML"},
	{"YAML with *", "- mac: M1\n  bmc_password: *hunter2", "", "unknown YAML anchor"},
	{"YAML on one line", "[{note: ü, mac: M1, bmc_password: a}, {mac: M2, bmc_password: !hunter2 b}, {mac: M3, bmc_password: c}]", "[a] !bmc_password [c]", "put it in quotes"},
	{"YAML below another key", "- mac: M2\n  note:\n    bmc_password: hunter2", "[]", "note"},
	{"YAML indented too far", "- mac: M1\n  note: a\n    bmc_password: hunter2", "", "invalid YAML"},
	{"YAML with a tab", "- mac: M1\n  bmc_password: a\tb", "[a\tb]", ""},
	{"YAML over two lines", "- mac: M1\n  bmc_password: a\n    b", "!bmc_password", "put it in quotes"},
	{"YAML labels", "- mac: M1\n  labels: {bmc_password: hunter2}", "[]", "labels are visible"},
	{"JSON", `[{"mac":"M1","power_pass":1.10},{"mac":"M2","power_parameters":{"power_pass":" a\"b"}},{"mac":"M3","ipmi_password":"\ud800"}]`, `[1.10] [ a"b] !ipmi_password`, "were preserved"},
	{"broken JSON", `[{"mac":"M1","bmc_password":hunter2}]`, "", "expected a value"},
}

func TestPasswordsAreReadAsTypedAndNeverShown(t *testing.T) {
	t.Parallel()
	for _, c := range passwordLists {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if !strings.HasPrefix(c.list, "PK") {
				c.list = withMACs.Replace(c.list)
			}
			list, err := ReadWith([]byte(c.list), Options{UnknownAsLabels: true, Passwords: true})
			if err != nil {
				list = &List{Warnings: []string{err.Error()}}
			}
			var rows []string
			for _, r := range list.Rows {
				if r.Problem != "" {
					rows = append(rows, "!"+r.Column)
				} else {
					rows = append(rows, "["+string(r.BMCPassword)+"]")
				}
			}
			if got := strings.Join(rows, " "); got != c.rows {
				t.Errorf("got  %s\nwant %s", got, c.rows)
			}
			shown := shownOf(t, list)
			if !strings.Contains(strings.ReplaceAll(shown, `\"`, `"`), c.says) || strings.Contains(shown, "hunter2") {
				t.Errorf("shows %s, want %q", shown, c.says)
			}
		})
	}
}

// shownOf is everything of a list that can get out: its exported fields.
func shownOf(t *testing.T, list *List) string {
	t.Helper()
	shown, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	return string(shown)
}

func TestNamesOfPasswordColumns(t *testing.T) {
	t.Parallel()
	for field, names := range map[string]string{
		"bmc_password": "bmc_password|IPMI Password|iLO password|iDRAC9 PW|ipmi_pass|power_pass|bmcpassword|redfish-passwd|Passwort (BMC)|Default iLO Password|XCC admin pwd",
		"secret":       "password|Root PW|old iLO password|BMC pass (2024)|api_token|mdp",
		"":             "Pass/Fail|power|passive",
	} {
		for name := range strings.SplitSeq(names, "|") {
			if got := columnNamed(name).field; got != field {
				t.Errorf("%s is read as %q, want %q", name, got, field)
			}
		}
	}
}

func TestReadLeavesOutEveryPassword(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"serial,bmc_password\nS1,#NAME?", "serial,bmc_user,password\nS1,root,a", "- {serial: S1, bmc_password: [a]}"} {
		list, err := ReadWith([]byte(text), Options{UnknownAsLabels: true})
		if err != nil {
			t.Fatal(err)
		}
		if row := list.Rows[0]; row.BMCPassword != "" || row.Problem != "" || !strings.Contains(list.Warnings[0], "only an admin") {
			t.Errorf("%q gives %+v", text, list)
		}
	}
}

// A password in quotes comes back whole, or the reader says why not.
func FuzzQuotedPassword(f *testing.F) {
	for _, password := range []string{"hunter2", " a b ", `a"b'c\`, "007", "#a, b: {c}", "a\tb", "ä\u00a0", "x\ny"} {
		f.Add(password)
	}
	f.Fuzz(func(t *testing.T, password string) {
		if !utf8.ValidString(password) || trim(password) == "" || strings.ContainsFunc(password, isControl) {
			return
		}
		asJSON, _ := json.Marshal(password)
		for _, text := range []string{
			fmt.Sprintf("serial,bmc_password\nS1,\"%s\"\n", strings.ReplaceAll(password, `"`, `""`)),
			fmt.Sprintf("- serial: S1\n  bmc_password: '%s'\n", strings.ReplaceAll(password, "'", "''")),
			fmt.Sprintf(`[{"serial": "S1", "bmc_password": %s}]`, asJSON),
		} {
			wantPassword(t, text, password)
		}
	})
}

// Without quotes, YAML may refuse a password. It must not take another.
func FuzzPlainPassword(f *testing.F) {
	for _, password := range []string{"hunter2", "0o17", "1e3", "!a", "&a", "a\tb", "-a", "a:b", "?a", "<<", ".inf", "[a]b", "a'b", "%a", ">"} {
		f.Add(password)
	}
	f.Fuzz(func(t *testing.T, password string) {
		isWord := utf8.ValidString(password) && password == trim(password) && !strings.ContainsFunc(password, isControl)
		// These are YAML that means what it says: quotes, nothing, a remark, an anchor or a tag before a value.
		isYAML := password == "" || strings.ContainsAny(password[:1], `"'`) || password == "~" || strings.EqualFold(password, "null") ||
			strings.Contains(password+" ", "# ") || strings.Contains(password, "#\t") || strings.HasPrefix(password, "!!str") ||
			(password[0] == '&' && strings.ContainsAny(password, " \t"))
		if isWord && !isYAML {
			wantPassword(t, "- serial: S1\n  bmc_password: "+password+"\n  rack: r7\n", password)
		}
	})
}

func wantPassword(t *testing.T, text, password string) {
	t.Helper()
	list, err := ReadWith([]byte(text), Options{Passwords: true})
	if err != nil || list.Rows[0].Problem != "" || strings.Contains(strings.Join(list.Warnings, " "), "treated as empty") {
		return
	}
	if got := string(list.Rows[0].BMCPassword); got != password {
		t.Errorf("%q gives the password %q", text, got)
	}
}

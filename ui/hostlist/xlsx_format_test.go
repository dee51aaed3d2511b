package hostlist

import (
	"strings"
	"testing"
)

var shownNumbers = []struct {
	format string
	number float64
	want   string // empty if the format is not supported
}{
	{`"node"000`, 7, "node007"},
	{`"node"00`, 1234, "node1234"},
	{`0000\-0000`, 4170923, "0417-0923"},
	{`\R00`, 7, "R07"},
	{`0" HDD"`, 2, "2 HDD"},
	{`"10.0.0."0`, 117, "10.0.0.117"},
	{`00\:00\:00\:00\:00\:00`, 525400000701, "52:54:00:00:07:01"},
	{`"a;b"#`, 12, "a;b12"},
	{`"U"General`, 1.5, "U1.5"},
	{`General`, 525400000701, "525400000701"},
	{`[Red]"n"0_);\(0\)`, 3, "n3"},
	{`0;\(0\)`, -3, "(3)"},
	{`00`, -3, "-03"},
	{`0;0;"spare"`, 0, "spare"},
	{`;;;`, 12, "12"},
	{`@`, 12, "12"},
	{`0.00`, 1.1, "1.10"},
	{`0.0#`, 0.5, "0.5"},
	{`0`, 2.5, "3"},
	{`0%`, 0.25, "25%"},
	{`#,##0.00\ [$€-407]`, 1234.5, "1234.50 €"},
	{`0.00E+00`, 525400000701, "525400000701"},
	{`m\-d`, 45293, "2024-01-02"},
	{`[$-409]d/m/yy\ h:mm\ AM/PM;@`, 45293.4375, "2024-01-02 10:30"},
	{`[h]:mm:ss`, 1.5, "36:00"},
	{`[<100]"a"0;"b"0`, 7, ""},
	{`# ?/?`, 1.5, ""},
	{`0,"k"`, 7000, ""},
	{`node000`, 7, ""},
}

func TestNumbersAreReadAsTheyAreShown(t *testing.T) {
	t.Parallel()
	for _, c := range shownNumbers {
		got, isKnown := parseNumberFormat(c.format).show(c.number, false)
		if isKnown != (c.want != "") || isKnown && got != c.want {
			t.Errorf("%v in the format %s is %q (%v), want %q", c.number, c.format, got, isKnown, c.want)
		}
	}
}

func TestFormatsInAWorkbook(t *testing.T) {
	t.Parallel()
	text := func(s string) string { return `<c t="inlineStr"><is><t>` + s + `</t></is></c>` }
	list := zipped(
		"xl/workbook.xml", `<workbook><workbookPr date1904="1"/><sheets><sheet name="Hosts" r:id="a"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels", `<Relationships><Relationship Id="a" Target="a.xml"/><Relationship Type="x/styles" Target="f.xml"/></Relationships>`,
		"xl/f.xml", `<styleSheet><numFmts><numFmt numFmtId="164" formatCode='"node"000;;;"x-"@'/><numFmt numFmtId="165" formatCode="[=1]0;0"/></numFmts>
			<cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="14"/><xf numFmtId="165"/></cellXfs></styleSheet>`,
		"xl/a.xml", `<worksheet><row>`+text("asset-tag")+text("name")+text("note")+`</row>
			<row>`+text("#1001")+`<c s="1"><v>7</v></c><c s="2"><v>1</v></c></row>
			<row><c/><c s="1" t="str"><v>a</v></c></row>
			<row><c/><c s="3"><v>1</v></c></row></worksheet>`)
	t.Run("", listCase{list: list, rows: `2 node007 asset-tag="#1001" 1904-01-02; 3 x-a; 4 !name`, says: "number format"}.check)
}

func FuzzNumberFormat(f *testing.F) {
	for _, c := range shownNumbers {
		f.Add(c.format, c.number)
	}
	f.Fuzz(func(t *testing.T, code string, number float64) {
		format := parseNumberFormat(code)
		if shown, isKnown := format.show(number, false); !isKnown && shown == "" {
			t.Errorf("%v in the format %q has vanished", number, code)
		}
		if shown := format.showText("text"); !strings.Contains(shown, "text") {
			t.Errorf("text in the format %q is %q", code, shown)
		}
	})
}

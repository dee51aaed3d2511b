package plain

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"
)

// The expected values in this file are those of Go 1.26, which built the releases up to 0.6.0. Never update them.

func TestEveryCharacterIsTreatedAsInGo126(t *testing.T) {
	t.Parallel()
	const want = "b88b46299f0e9fb97dab05956f53a54e"
	if got := characterDigest(Quote, ToLower, EqualFold); got != want {
		t.Errorf("with Unicode %s, the digest is %s, want %s", unicode.Version, got, want)
	}
	if unicode.Version != "15.0.0" {
		return
	}
	if got := characterDigest(strconv.Quote, strings.ToLower, strings.EqualFold); got != want {
		t.Errorf("the standard library's digest is %s, want %s", got, want)
	}
}

func characterDigest(quote, toLower func(string) string, equalFold func(a, b string) bool) string {
	sum := sha256.New()
	var all strings.Builder
	for r := range unicode.MaxRune + 1 {
		all.WriteRune(r)
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			if equalFold(string(r), string(other)) {
				_, _ = fmt.Fprintln(sum, r, other)
			}
		}
		// Rules take these two classes from the standard library.
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			_, _ = fmt.Fprintln(sum, r, unicode.IsSpace(r))
		}
	}
	text := all.String()
	_, _ = fmt.Fprintln(sum, JSON(text), quote(text+"\xff"), toLower(text+"\xff"))
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// Go 1.26 and 1.27 encode invalid UTF-8 differently. Hashes agree because they cover only decoded or sanitized text.
func TestDecodedValuesAreEncodedAsInGo126(t *testing.T) {
	t.Parallel()
	type record struct {
		Text    string          `json:",omitempty"`
		Raw     json.RawMessage `json:",omitempty"`
		Any     any             `json:",omitempty"`
		Bytes   []byte          `json:",omitzero"`
		Numbers map[int]uint64  `json:",omitempty"`
		Time    time.Time       `json:",omitzero"`
		Wait    time.Duration   `json:",omitempty"`
		Address netip.Addr      `json:",omitzero"`
	}
	for _, c := range []struct{ given, want string }{
		{"{\"Text\":\"a\xff\xe2\x82\"}", "{\"Text\":\"a\ufffd\ufffd\ufffd\"}"},
		{`{"Text":"\ufffd\ud800a\udc00"}`, "{\"Text\":\"\ufffd\ufffda\ufffd\"}"},
		{`{"Text":"a","TEXT":"b","te_xt":"c","Text":null}`, `{"Text":"b"}`},
		{`{"Raw":[ "\ufffd\/<", 1.0E2, -0 ]}`, `{"Raw":["\ufffd\/\u003c",1.0E2,-0]}`},
		{`{"Any":[1e21,1e20,1e-7,-0,0.1]}`, `{"Any":[1e+21,100000000000000000000,1e-7,-0,0.1]}`},
		{`{"Any":{"😀":1,"ｚ":2,"<":3,"A":4}}`, `{"Any":{"\u003c":3,"A":4,"ｚ":2,"😀":1}}`},
		{`{"Bytes":"","Wait":5,"Address":"FE80::1"}`, `{"Bytes":"","Wait":5,"Address":"fe80::1"}`},
		{`{"Numbers":{"2":0,"10":18446744073709551615}}`, `{"Numbers":{"10":18446744073709551615,"2":0}}`},
		{`{"Time":"2027-01-02T03:04:05.60+00:00"}`, `{"Time":"2027-01-02T03:04:05.6Z"}`},
	} {
		var r record
		err := json.Unmarshal([]byte(c.given), &r)
		if got := JSON(r); err != nil || got != c.want {
			t.Errorf("%q becomes %q (%v), want %q", c.given, got, err, c.want)
		}
	}
}

//go:build system

package cloudinit

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/jinja"
)

// outcome is what cloud-init's own code makes of user data.
type outcome struct {
	Problems []string // exceptions and logged warnings
	Users    []string
	Result   string // commands, files, users, network and scripts
}

func askCloudInit(t *testing.T, question string, texts [][]byte) (outcomes []outcome) {
	t.Helper()
	testkit.Need(t, "unshare", "/usr/bin/python3", "/usr/lib/python3/dist-packages/cloudinit")
	input, err := json.Marshal(texts)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "-rn", "/usr/bin/python3", "testdata/consume.py", question, t.TempDir())
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("running cloud-init's code: %v\n%s", err, &stderr)
	}
	if err := json.Unmarshal(output, &outcomes); err != nil || len(outcomes) != len(texts) {
		t.Fatalf("%d outcomes for %d files: %v", len(outcomes), len(texts), err)
	}
	return outcomes
}

//tier:no-qemu
func TestWarningsAgreeWithCloudInit(t *testing.T) {
	t.Parallel()
	cases := useCases()
	var texts [][]byte
	for _, c := range cases {
		texts = append(texts, []byte(c.text))
	}
	bad := 0
	for i, theirs := range askCloudInit(t, "consume", texts) {
		c := cases[i]
		losesSomething := len(theirs.Problems) > 0 || !strings.Contains(theirs.Result, c.lost)
		warnings, err := CheckUserData(c.text)
		if err != nil || losesSomething != (len(warnings) > 0) {
			t.Errorf("%q: we say %v and %v, and cloud-init %q", c.text, err, warnings, theirs)
		}
		if MayGiveLogin(c.text) != slices.Contains(theirs.Users, "ops") {
			t.Errorf("%q: we expect a login: %v, and cloud-init says %q", c.text, MayGiveLogin(c.text), theirs)
		}
		if losesSomething {
			bad++
		}
	}
	t.Logf("%d files, of which cloud-init discards or garbles %d", len(cases), bad)
}

//tier:no-qemu
func TestRequiredVariablesAgreeWithCloudInit(t *testing.T) {
	t.Parallel()
	var texts [][]byte
	var want []bool
	for text, renders := range rendersWithoutRow {
		texts = append(texts, []byte(opsCommand+text))
		want = append(want, renders)
	}
	for i, theirs := range askCloudInit(t, "consume", texts) {
		if slices.Contains(theirs.Users, "ops") != want[i] {
			t.Errorf("%q: we expect a login: %v, and cloud-init says %q", texts[i], want[i], theirs)
		}
	}
}

//tier:no-qemu
func TestPrintedVariablesAgreeWithCloudInit(t *testing.T) {
	t.Parallel()
	var texts [][]byte
	var want []bool
	for text, isGarbled := range garbledWithoutRow {
		texts = append(texts, []byte(opsCommand+"a"+text))
		want = append(want, isGarbled)
	}
	for i, theirs := range askCloudInit(t, "consume", texts) {
		isGarbled := strings.Contains(strings.ToUpper(theirs.Result), jinja.MissingMarker)
		if isGarbled != want[i] || !slices.Contains(theirs.Users, "ops") {
			t.Errorf("%q: we expect a marker: %v, and cloud-init says %q", texts[i], want[i], theirs)
		}
	}
}

//tier:no-qemu
func TestSyntaxErrorsAgreeWithJinja(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(*seed, 0))
	slips := strings.Split(`@ @{{@}}@{%@%}@{#@(@)@[@]@.@,@:@|@'@"@-@=@$@ if @ not @ in @a@1`, "@")
	var texts [][]byte
	for i := range 3 * *mutations {
		text := strings.TrimPrefix(validTemplates[i%len(validTemplates)], opsTemplate)
		at := random.IntN(len(text) - 2)
		texts = append(texts, []byte(text[:at]+slips[random.IntN(len(slips))]+text[at+random.IntN(3):]))
	}
	invalid := 0
	for i, theirs := range askCloudInit(t, "jinja", texts) {
		_, err := jinja.Parse(strings.ReplaceAll(string(texts[i]), "\r\n", "\n"), 1)
		if (err != nil) != (len(theirs.Problems) > 0) {
			t.Errorf("%q: we say %v, and Jinja %q", texts[i], err, theirs.Problems)
		}
		if err != nil {
			invalid++
		}
	}
	t.Logf("seed %d, %d templates, %d invalid", *seed, len(texts), invalid)
}

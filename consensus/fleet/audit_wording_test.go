package fleet

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

var markedName = regexp.MustCompile(`(?:\{|\[!?)(\w+)`)

// Every fact and phrase in the rules has a template, and gives it the arguments that it names.
func TestEveryKindHasAWording(t *testing.T) {
	var rules []string
	for _, folder := range []string{".", "people"} {
		p, err := build.ImportDir(folder, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range p.GoFiles {
			rules = append(rules, filepath.Join(folder, name))
		}
	}
	templates := map[string]map[string]string{"Fact": audit.CurrentWording.Kinds, "Phrase": audit.CurrentWording.Phrases}
	implied := map[string][]string{"Fact": {"by", "machine", "task", "batch"}}
	seen := 0
	for _, name := range rules {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			typeName, kind, given := literalOf(node)
			if templates[typeName] == nil {
				continue
			}
			seen++
			if strings.HasPrefix(kind, "allocation.") {
				given = append(given, "pool", "holder", "group", "purpose", "until") // by recordAllocation
			}
			template := templates[typeName][kind]
			if template == "" {
				t.Errorf("%s: %s %s has no wording in audit/wording.go", name, typeName, kind)
			}
			for _, mark := range markedName.FindAllStringSubmatch(template, -1) {
				if !slices.Contains(given, mark[1]) && !slices.Contains(implied[typeName], mark[1]) {
					t.Errorf("%s: %s %s lacks the argument %s", name, typeName, kind, mark[1])
				}
			}
		}
	}
	if seen < 40 {
		t.Errorf("only %d facts and phrases were found", seen)
	}
}

// literalOf reads a literal such as audit.Fact{Kind: "kind", Args: audit.Args{"name": value}}. typeName is empty for anything else.
func literalOf(node ast.Node) (typeName, kind string, given []string) {
	literal, ok := node.(*ast.CompositeLit)
	if !ok || len(literal.Elts) == 0 {
		return "", "", nil
	}
	named, isNamed := literal.Type.(*ast.SelectorExpr)
	field, isKeyed := literal.Elts[0].(*ast.KeyValueExpr)
	if !isNamed || !isKeyed {
		return "", "", nil
	}
	first, isText := field.Value.(*ast.BasicLit)
	if !isText {
		return "", "", nil
	}
	for inner := range ast.Preorder(literal) {
		if pair, ok := inner.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.BasicLit); ok {
				given = append(given, strings.Trim(key.Value, `"`))
			}
		}
	}
	return named.Sel.Name, strings.Trim(first.Value, `"`), given
}

// It changes the wording for a moment, so it must not run in parallel.
func TestRewordingChangesNoHash(t *testing.T) {
	play := func() *State {
		r := newRig(t)
		r.must(RaiseLevel{LevelConsent}, debian())
		return r.s
	}
	before := play()
	template := audit.CurrentWording.Kinds["image.added"]
	t.Cleanup(func() { audit.CurrentWording.Kinds["image.added"] = template })
	audit.CurrentWording.Kinds["image.added"] = "{image} is new"
	if play().Snapshot().Digest() != before.Snapshot().Digest() {
		t.Error("the digest has changed")
	}
	worded := before.Audit(1)[0]
	if err := audit.Verify([]*audit.Record{&worded}); err != nil || worded.What != "debian-12 is new" {
		t.Errorf("the record reads %q: %v", worded.What, err)
	}
}

func TestOlderRecordsAreRecognisedByTheirSentence(t *testing.T) {
	for _, level := range []int{LevelFirst, LevelRacks} {
		r := newRig(t)
		r.must(RaiseLevel{level}, user("ann", people.Admin), debian(), create("t1"), report("boot-1"))
		r.install("t1")
		r.must(ProtectMachine{MachineID: "m1", Protected: true})
		var got []string
		for _, a := range r.s.AuditTrail() {
			got = append(got, a.LikelyKind())
		}
		want := "user.created image.added task.created task.approved task.started task.installed protection.set"
		if !strings.HasSuffix(strings.Join(got, " "), want) {
			t.Errorf("at level %d the kinds are %v", level, got)
		}
	}
}

func TestSavingAPresetSaysWhatChanged(t *testing.T) {
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
	r := newRig(t)
	r.must(RaiseLevel{LevelConsent},
		PutPreset{Preset: Preset{Name: "prod", Settings: Settings{Image: "a", SSHKeys: []string{key + " ann@desk"}}}},
		PutPreset{Preset: Preset{Name: "prod", Settings: Settings{Image: "b", SSHKeys: []string{key}, UserData: "#cloud-config\npassword: hunter2\n"}}})
	want := "somebody saved preset prod with 1 SSH key, as the default: image a → b; added the user data; " +
		"added key SHA256:ZkAslGjFiUHdGf/WUL8rQvkib4PTvQatUV0OUQSncCA; removed key ann@desk (SHA256:ZkAslGjFiUHdGf/WUL8rQvkib4PTvQatUV0OUQSncCA)"
	if got := r.s.Audit(1)[0]; got.What != want || strings.Contains(string(got.Args), "hunter2") {
		t.Errorf("the record is %q with %s", got.What, got.Args)
	}
}

func TestPolicyAndProtectionAreKeptLonger(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{LevelConsent}, debian(), report("boot-1"),
		PutPolicy{ApprovalCap: 3, ApprovalWindow: maxWindow, SecondApprover: SecondNever, ConfirmShutdowns: new(true), By: "ann"})
	policy := r.s.Audit(1)[0]
	r.must(ProtectMachine{MachineID: "m1", Protected: true, By: "ann"})
	protection := r.s.Audit(1)[0]
	if policy.Kind != "policy.changed" || !policy.Lasting() || !strings.HasSuffix(policy.What, "; API clients must confirm shutdowns") {
		t.Errorf("the policy's record is %s", plain.JSON(policy))
	}
	if protection.Kind != "protection.set" || !protection.Lasting() {
		t.Errorf("the protection's record is %s", plain.JSON(protection))
	}
}

func TestAnInstallNamesBothApprovers(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{LevelConsent}, debian(), create("t1"), report("boot-1"),
		PutPolicy{ApprovalCap: 3, ApprovalWindow: maxWindow, SecondApprover: SecondAlways, By: "ann"})
	for _, name := range []string{"ann", "bob"} {
		if _, _, err := r.apply(r.from(Origin{Name: name}, r.approve("t1"))); err != nil {
			t.Fatal(err)
		}
	}
	r.must(r.start("t1"))
	if got := r.s.Audit(1)[0]; got.Kind != "task.started" || !strings.Contains(got.What, "as approved by ann and bob") {
		t.Errorf("the record is %s", plain.JSON(got))
	}
	if got := r.s.Evidence("m1")[0].ApprovedBy; got != "ann and bob" {
		t.Errorf("the evidence names %q", got)
	}
}

func TestEveryPowerStepHasItsWords(t *testing.T) {
	for step := PowerCheck; step <= PowerDone; step++ {
		key := "step." + powerStepNames[step]
		if audit.CurrentWording.Phrases[key] == "" || audit.Level3Wording.Phrases[key] == "" {
			t.Errorf("step %d (%s) lacks the phrase %s", step, step, key)
		}
	}
}

// It changes the wording for a moment, so it must not run in parallel.
func TestTheNewestLevelKeepsCurrentWordingOutOfTheDigest(t *testing.T) {
	digest := func() string {
		s := NewState()
		for i, entry := range readLog(t, keptLogs[len(keptLogs)-1]) {
			commands, err := DecodeEntry(entry)
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range commands {
				_, _, _ = s.Apply(uint64(i+1), c) // refusals belong to a log
			}
		}
		return s.Snapshot().Digest()
	}
	before, current := digest(), audit.CurrentWording
	t.Cleanup(func() { audit.CurrentWording = current })
	audit.CurrentWording = audit.StoredWording
	if digest() != before {
		t.Error("the digest depends on the current wording")
	}
}

package cloudinit

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

var seed = flag.Uint64("seed", 1, "of the mutated files")

// answer is what the real programs make of a file.
type answer struct {
	Refusal string
	Read    any
}

// judge asks PyYAML, or netplan after PyYAML, about all texts in one process.
func judge(t *testing.T, program string, texts []string) (answers []answer) {
	t.Helper()
	testkit.Slow(t)
	testkit.Need(t, "unshare", "/usr/bin/python3", "/usr/lib/python3/dist-packages/yaml")
	testkit.NeedNamespaces(t)
	if program == "netplan" {
		testkit.Need(t, "/usr/libexec/netplan/generate", "mount")
	}
	input, err := json.Marshal(texts)
	if err != nil {
		t.Fatal(err)
	}
	mounts, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "-rmn", "/usr/bin/python3", "testdata/judge.py", program, t.TempDir())
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr, cmd.Env = bytes.NewReader(input), &stderr, append(os.Environ(), "HOST_MOUNTS="+mounts)
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("asking %s: %v\n%s", program, err, &stderr)
	}
	if err := json.Unmarshal(output, &answers); err != nil || len(answers) != len(texts) {
		t.Fatalf("%d answers for %d files: %v", len(answers), len(texts), err)
	}
	return answers
}

func goodFiles(t testing.TB, name string) (texts []string) {
	t.Helper()
	archive, err := txtar.ParseFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range archive.Files {
		texts = append(texts, string(file.Data))
	}
	return texts
}

func mutated(good []string, count int) (texts []string) {
	m := newMutator(*seed, good)
	for i := range count {
		texts = append(texts, m.mutate(good[i%len(good)]))
	}
	return texts
}

func TestGoodFilesPass(t *testing.T) {
	t.Parallel()
	networks := goodFiles(t, "networks.txtar")
	for i, a := range judge(t, "netplan", networks) {
		warnings, err := CheckNetwork(networks[i])
		if a.Refusal != "" || err != nil || warnings != nil {
			t.Errorf("netplan says %q, and we %v and %q, of\n%s", a.Refusal, err, warnings, networks[i])
		}
	}
	for _, text := range goodFiles(t, "userdata.txtar") {
		if warnings, err := CheckUserData(text); err != nil || warnings != nil {
			t.Errorf("%v and %v of\n%s", err, warnings, text)
		}
	}
}

func TestVerdictsAgreeWithNetplan(t *testing.T) {
	t.Parallel()
	compareWithNetplan(t, mutated(goodFiles(t, "networks.txtar"), 150))
}

func TestVerdictsAgreeWithPyYAML(t *testing.T) {
	t.Parallel()
	good := goodFiles(t, "userdata.txtar")
	compareWithPyYAML(t, append(mutated(good, 300), good...))
}

func compareWithNetplan(t *testing.T, texts []string) {
	t.Helper()
	counts := map[string]int{}
	for i, a := range judge(t, "netplan", texts) {
		warnings, err := CheckNetwork(texts[i])
		ours := "passed"
		if err != nil {
			ours = "refused"
		} else if len(warnings) > 0 {
			ours = "warned of"
		}
		if a.Refusal == "" {
			counts["netplan accepts, "+ours]++
		} else {
			counts["netplan refuses, "+ours]++
		}
		if a.Refusal == "" && err != nil {
			t.Errorf("netplan accepts what we refuse: %v\n%s", err, texts[i])
		}
		if a.Refusal != "" && ours == "passed" {
			t.Errorf("we pass what netplan refuses: %s\n%s", a.Refusal, texts[i])
		}
	}
	t.Logf("seed %d, %d files: %v", *seed, len(texts), counts)
}

// compareWithPyYAML also compares what was read, since the other checks rest on that.
func compareWithPyYAML(t *testing.T, texts []string) {
	t.Helper()
	refused := 0
	for i, a := range judge(t, "yaml", texts) {
		root, err := pyyaml.Parse(texts[i])
		if (err != nil) != (a.Refusal != "") {
			t.Errorf("PyYAML says %q, and we %v, of\n%s", a.Refusal, err, texts[i])
			continue
		}
		if err == nil && !reflect.DeepEqual(plain(root), a.Read) {
			t.Errorf("PyYAML reads\n%q, and we\n%q, from\n%s", a.Read, plain(root), texts[i])
		}
		if err == nil {
			continue
		}
		refused++
		if _, err := CheckUserData(texts[i]); err == nil && strings.HasPrefix(texts[i], "#cloud-config\n") {
			t.Errorf("user data that cannot be read is accepted:\n%s", texts[i])
		}
	}
	t.Logf("seed %d, %d files: both refuse %d", *seed, len(texts), refused)
}

// plain is the counterpart of the function in judge.py.
func plain(n *pyyaml.Node) any {
	switch pyyaml.KindOf(n) {
	case pyyaml.IsMapping:
		all := map[string]any{}
		for _, e := range n.Entries {
			all[e.Key] = plain(e.Value)
		}
		return all
	case pyyaml.IsList:
		all := []any{}
		for _, item := range n.Items {
			all = append(all, plain(item))
		}
		return all
	case pyyaml.IsNothing:
		return "null"
	}
	if among("float timestamp binary")(n.Tag) {
		return "?"
	}
	return n.Read
}

package catalog_test

import (
	"os"
	"slices"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/lpmos/lpmos/images/catalog"
)

func TestTheScheduledWorkflowTestsEveryImageWithSSH(t *testing.T) {
	t.Parallel()
	const path = "../../.github/workflows/images.yml"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Image []string } }
		}
	}
	err = yaml.Unmarshal(text, &workflow)
	if err != nil {
		t.Fatal(err)
	}
	entries, err := catalog.Load("", "")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, e := range entries {
		if e.Arch == "amd64" && e.OS != "talos" { // Talos has no SSH server
			want = append(want, e.Name)
		}
	}
	got := workflow.Jobs["test-image"].Strategy.Matrix.Image
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s tests %q, want %q", path, got, want)
	}
}

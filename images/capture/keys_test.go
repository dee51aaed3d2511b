package capture

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func writeTree(t *testing.T, names []string) string {
	tree := t.TempDir()
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Dir(tree+name), 0o755))
		must(t, os.WriteFile(tree+name, []byte(testKey), 0o600))
	}
	return tree
}

// Every file is a key, so the search names exactly the files that it has read.
func TestTheSearchReadsExactlyWhatIsCopied(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "find", "grep", "xargs")
	copied := strings.Fields(`/key /-print /srv/a/b/cache/key /srv/archive2/key /srv/archive/app/key /srv/archive/app/deep/key
		/srv/archive/x/y/kept /deep/1/2/3/4/5/6/key /deep/1/2/3/4/5/6/other/key /usr/local/key /timeshift/kept/key
		/home/anna/work/key /home/anna/.config/kept/key /var/log/kept/key`)
	leftOut := strings.Fields(`/srv/a/cache/key /srv/archive/key /srv/archive/x/key /srv/archive/x/y/key /deep/1/2/3/4/5/6/out/key
		/usr/local/out/key /timeshift/other/key /home/anna/.cache/key /home/anna/.config/key /var/log/key /tmp/key /net/key`)
	for _, odd := range []string{"a\nb", " ", "it's $(id) `id`", `\[*?]"`, "-o", "!", "(", ")", "\xff\x81\x01", "%s%n"} {
		copied = append(copied, "/odd/"+odd+"/"+odd, "/srv/"+odd)
		leftOut = append(leftOut, "/odd/"+odd+"/out/key")
	}
	for i := range 700 { // more than one command line of xargs
		copied = append(copied, "/many/"+strings.Repeat("x", 200)+string(rune(0x100+i)))
	}
	leftOut = append(leftOut, "/many/out")
	tree := writeTree(t, slices.Concat(copied, leftOut))
	for _, link := range [][2]string{{"/srv/archive/key", "/srv/linked"}, {"/tmp/key", "/deep/linked"}} {
		must(t, os.Link(tree+link[0], tree+link[1]))
		copied = append(copied, link[1])
	}
	must(t, os.Symlink("archive", tree+"/srv/symlink"))

	private, others, err := findKeys(localSession(t), tree, Selection{
		Exclude: strings.Fields("/srv/*/cache /srv/archive /deep/1/2/3/4/5/6/out /odd/*/out /many/out /usr/local/out"),
		Keep:    strings.Fields("/srv/archive/app /srv/archive/*/*/kept /home/anna/.config/kept /var/log/kept /timeshift/kept"),
		Homes:   []Home{{Name: "/home/anna", Dir: "/home/anna"}},
		Covered: map[string]bool{"/net": true},
	})
	must(t, err)
	for _, name := range private {
		others = append(others, string(name))
	}
	for _, name := range copied {
		if !slices.Contains(others, name) {
			t.Errorf("%q is copied, but was not searched", name)
		}
	}
	for _, name := range others {
		if !slices.Contains(copied, name) {
			t.Errorf("%q was searched, but is not copied", name)
		}
	}
}

func TestNoKeyBesideOrBelowAnExcludeReachesAClone(t *testing.T) {
	t.Parallel()
	source := files{"/srv/archive/key": testKey, "/srv/archive/app/key": testKey, "/srv/archive/app/store.p12": testKey,
		"/srv/archive/app/text": "own", "/srv/a/cache/key": testKey, "/srv/a/b/cache/key": testKey, "/srv/a/\n": testKey}
	c := mustClone(t, source, Selection{Exclude: []string{"/srv/archive", "/srv/*/cache"}, Keep: []string{"/srv/archive/app"}})
	c.want(files{"/srv/archive/app/text": "own"})
	must(t, filepath.WalkDir(c.dir, func(name string, _ fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(name); string(content) == testKey { // a directory has no content
			t.Errorf("%q is in the clone", name)
		}
		return err
	}))
}

func TestAFileThatIsDeletedBeforeTheSearchIsNoError(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "find", "grep", "xargs")
	got, err := localSession(t).output("cd " + quote(writeTree(t, []string{"/key"})) + "\n" + keyScript([]string{"./gone", "./key"}))
	if err != nil || got != "./key\x00" {
		t.Errorf("got %q (%v), want ./key", got, err)
	}
}

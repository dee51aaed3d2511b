package settings

import "testing"

func FuzzCopyName(f *testing.F) {
	for _, name := range []string{"ubuntu-24.04.metal-mirror.3fa9c1d2", "os.mirror-metal.3fa9c1d2", "os..3fa9c1d2", "os.data.3fa9", "os"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		source, flags := parseCopyName(name)
		if flags == nil || source != shortSource(source) {
			return
		}
		if again := CopyName(source, name[len(name)-8:], flags); again != name {
			t.Errorf("%q was read as %q with %q, which gives %q", name, source, flags, again)
		}
	})
}

package prepare

import "testing"

func TestANewMenuNamesTheRoot(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"linux /k root=PARTUUID= ro\nlinux /k root=PARTUUID=\n": "linux /k root=PARTUUID=1a-2b ro\nlinux /k root=PARTUUID=1a-2b\n",
		"linux /k root=/dev/image-12 ro":                        "linux /k root=PARTUUID=1a-2b ro",
		"linux /k root=PARTUUID=3c-4d ro":                       "linux /k root=PARTUUID=3c-4d ro",
		"linux /k root=UUID=5e-6f ro":                           "linux /k root=UUID=5e-6f ro",
	} {
		if got := withRootGUID(written, "1a-2b"); got != want {
			t.Errorf("%q became %q, want %q", written, got, want)
		}
	}
}

package mount

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyTheDriversThatTheBootImageNamesAreLoaded(t *testing.T) {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, _ = packer.Write([]byte("loopjbd2ext4!"))
	_ = packer.Close()
	set := wire.DriverSet{SHA256: fmt.Sprintf("%x", sha256.Sum256(packed.Bytes())),
		Modules: []wire.DriverModule{{Name: "loop", Bytes: 4}, {Name: "jbd2", Bytes: 4}, {Name: "ext4", Bytes: 5}}}
	list, _ := json.Marshal(map[string]wire.DriverSet{"ext4": set})
	path := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(path, list, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		kind   string
		served []byte
		kernel error
		loaded []string
		says   string
	}{
		{"ext4", packed.Bytes(), nil, []string{"loop", "jbd2", "ext4!"}, "<nil>"},
		{"ext4", packed.Bytes(), syscall.EEXIST, []string{"loop", "jbd2", "ext4!"}, "<nil>"},
		{"ext4", packed.Bytes(), syscall.EKEYREJECTED, []string{"loop"}, "load driver loop: key was rejected"},
		{"ext4", append(slices.Clone(packed.Bytes()), 0), nil, nil, "do not match the checksum"},
		{"xfs", nil, nil, nil, "no drivers for xfs"},
	} {
		var loaded []string
		err := Drivers{
			List:  path,
			Fetch: func(string) ([]byte, error) { return c.served, nil },
			Load: func(module []byte) error {
				loaded = append(loaded, string(module))
				return c.kernel
			},
		}.Provide(c.kind)
		if !slices.Equal(loaded, c.loaded) || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("loaded %q with %v; want %q with %s", loaded, err, c.loaded, c.says)
		}
	}
}

package tpm

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestTheManualsMainboardStepsChangeOnlyTheOSVolumes(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	testkit.Need(t, "clevis", "clevis-luks-bind", "cryptsetup")
	testkit.ReadsManual(t)
	page, err := os.ReadFile("../../docs/encryption.md")
	if err != nil {
		t.Fatal(err)
	}
	_, steps, _ := strings.Cut(string(page), "```bash\n")
	steps, _, _ = strings.Cut(steps, "```")
	// The steps see only this test's files, and never a device of the host.
	steps = "blkid() { echo data root same-key sister seed; }\n" + steps

	const key = "bcde fghi jkln rtuv cbed gfih kjnl trvu"
	dir, oldBoard, newBoard := t.TempDir(), testkit.NewTPM(t), testkit.NewTPM(t)
	shell := func(board *testkit.TPM, script, input string) {
		t.Helper()
		cmd := board.Command("bash", "-ec", script)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(input+"\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s\n%v: %s", script, err, out)
		}
	}
	writeOSVolume(t, filepath.Join(dir, "root"), key, oldBoard)
	writeOSVolume(t, filepath.Join(dir, "seed"), key, oldBoard)
	writeOSVolume(t, filepath.Join(dir, "sister"), "the key of another machine", oldBoard)
	// The user's volumes are bound in slot 1. One has no other keyslot, and one reuses the recovery key.
	shell(oldBoard, `read -r key; truncate -s 20M data
		printf %s "$key" | cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 -d - data
		printf %s "$key" | clevis luks bind -y -k - -d data -s 1 tpm2 '{}'
		cp data same-key
		printf %s "$key" | cryptsetup luksRemoveKey -d - data
		md5sum data same-key sister >others; md5sum root seed >own`, key)

	shell(newBoard, steps+"md5sum -c others own", "a mistyped key")
	shell(newBoard, steps+"md5sum -c others", key)
	shell(newBoard, `read -r key
		for volume in root seed; do
			printf %s "$(clevis luks pass -d $volume -s 1)" | cryptsetup open --test-passphrase -S 1 -d - $volume
			tpm2 flushcontext --transient-object
			printf %s "$key" | cryptsetup open --test-passphrase -S 0 -d - $volume
		done`, key)
}

// writeOSVolume writes a LUKS header as an install does.
func writeOSVolume(t *testing.T, path, key string, board *testkit.TPM) {
	t.Helper()
	slot, slotErr := newSlotOn(board)
	header, err := luks.NewVolume(512).Header(luks.HeaderOptions{Bytes: 4 << 20, UUID: "7b1c2d3e-4f50-4617-8829-3a4b5c6d7e8f",
		Slots: []luks.Slot{{Passphrase: key}, slot}, Note: json.RawMessage(`{"task_id":"t1"}`)})
	err = errors.Join(slotErr, err, os.WriteFile(path, header, 0o600), os.Truncate(path, 8<<20))
	if err != nil {
		t.Fatal(err)
	}
}

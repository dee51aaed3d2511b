package support

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

func filtered(log string) []string {
	r := New("", time.Time{})
	r.AddLog([]byte(log), nil)
	return r.Sections["log"].([]string)
}

func TestLogLines(t *testing.T) {
	t.Parallel()
	const journal = "2026-12-25T05:00:00+0000 host "
	for line, want := range map[string]string{
		journal + `lpmos[7]: level=INFO msg="a b" pairing_code=1234`: journal + `lpmos[7]: level=INFO msg="a b" pairing_code=[omitted]`,
		journal + "lpmos[7]:   setup code   anything":                journal + "lpmos[7]: [omitted]",
		journal + "systemd[1]: lpmos.service: Failed":                journal + "systemd[1]: lpmos.service: Failed",

		`level=INFO "a b"=x node=n1`:                      `level=INFO "a b"=[omitted] node=n1`,
		`{"msg":"m","new":{"msg":"x"}}`:                   `{"msg":"m","new":"[omitted]"}`,
		`level=WARN err="Post \"https://a:b@h/x?y\": no"`: `level=WARN err="Post \"https://h/[omitted]\": no"`,
		`level=WARN new="cut off msg=x`:                   `level=WARN [omitted]`,
		`error: option 43: option value "text:x": bad`:    `error: option 43: option value [omitted]: bad`,
		"error: with password=x":                          "error: with password=[omitted]",
		"panic: -----BEGIN PRIVATE KEY----- x":            "panic: [omitted]",
		"\tappliance/node.go:12 +0x1f":                    "\tappliance/node.go:12 +0x1f",
		"level=INFO task=t-01jf0000000000000000000000":    "level=INFO task=t-01jf0000000000000000000000",
	} {
		if got := filtered(line)[0]; got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestTheEndOfALongLogIsKept(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(file, append(make([]byte, logBytes), strings.Repeat("x\n", LogLines)+"error: last\n"...), 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := ReadLog(file)
	if err != nil || len(log) != logBytes {
		t.Fatalf("read %d bytes: %v", len(log), err)
	}
	if lines := filtered(string(log[logBytes-3*LogLines:])); len(lines) != LogLines || lines[LogLines-1] != "error: last" {
		t.Errorf("%d lines, ending with %q", len(lines), lines[len(lines)-1])
	}
}

func TestFieldsThatAreNotListedStayOut(t *testing.T) {
	t.Parallel()
	r := New("", time.Time{})
	r.Add("machines", json.RawMessage(`[{"addresses":{"m":"a"},"new":"x","power":{"new":{"name":"x"},"state":"on"}}]`), nil)
	got, err := json.Marshal(r.Sections["machines"])
	if err != nil || string(got) != `[{"addresses":{"m":"a"},"new":"[omitted]","power":{"new":"[omitted]","state":"on"}}]` {
		t.Errorf("%s, %v", got, err)
	}
}

func TestLeasesAreReadWhileANodeHoldsTheFile(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), netip.MustParseAddr("10.0.0.7")
	store, err := lease.Open(filepath.Join(dir, "leases.db"), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	yes := func(netip.Addr) bool { return true }
	err = store.Commit("52:54:00:00:00:01", addr, time.Now().Add(time.Hour), lease.Terms{From: []lease.Range{{First: addr, Last: addr}}, Keeps: yes, Usable: yes})
	leases, readErr := storedLeases(dir)
	if err := errors.Join(err, readErr, store.Close()); err != nil || len(leases) != 1 || leases[0].Addr != addr {
		t.Errorf("%v, %v", leases, err)
	}
}

func TestLeasesAreReadOnlyFromAnOrdinaryFile(t *testing.T) {
	t.Parallel()
	for want, create := range map[string]func(file string) error{
		"symbolic links": func(file string) error { return os.Symlink("elsewhere", file) },
		"not a regular":  func(file string) error { return syscall.Mkfifo(file, 0o600) },
		"exceeds the limit": func(file string) error {
			return errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, maxLeaseFile+1))
		},
	} {
		dir := t.TempDir()
		if err := create(filepath.Join(dir, "leases.db")); err != nil {
			t.Fatal(err)
		}
		if _, err := storedLeases(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The value of an attribute that is not listed has no effect on the report.
func FuzzLog(f *testing.F) {
	f.Add(`x" msg="y`)
	f.Add("a systemd[1]: b\nerror: c\\")
	f.Fuzz(func(t *testing.T, secret string) {
		filtered(secret)
		logged := func(value string) []string {
			var log bytes.Buffer
			record := slog.NewRecord(time.Time{}, slog.LevelInfo, "m", 0)
			record.Add("token", value, "node", "n1")
			for _, h := range []slog.Handler{slog.NewTextHandler(&log, nil), slog.NewJSONHandler(&log, nil)} {
				if err := h.Handle(t.Context(), record); err != nil {
					t.Fatal(err)
				}
			}
			return filtered(log.String())
		}
		if got, want := logged("s"+secret), logged("s"); !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

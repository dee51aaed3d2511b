package fleet

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func (r *rig) doIf(version string, b Body) error {
	_, _, err := r.apply(throughJSON(r.command(b).AskedBy(Origin{IfVersion: version})))
	return err
}

func TestACommandReplacesOnlyTheVersionThatItRequires(t *testing.T) {
	network := netip.MustParsePrefix("10.0.9.0/24")
	kinds := map[string]struct {
		put    func(n int) Body
		delete Body
	}{
		"preset": {func(n int) Body {
			return PutPreset{Preset: Preset{Name: "x", Settings: Settings{Image: strings.Repeat("i", n)}}}
		}, DeletePreset{"x"}},
		"pool": {func(n int) Body {
			return PutMachinePool{MachinePool{Name: "x", Erase: wire.EraseClear, Longest: time.Duration(n) * time.Hour}}
		}, DeleteMachinePool{"x"}},
		"webhook": {func(n int) Body { return PutWebhook{Name: "x", Sealed: []byte{byte(n)}} }, DeleteWebhook{"x"}},
		"image": {func(n int) Body {
			return PutImage{Image{Name: "x", Digest: strings.Repeat("0123"[n:n+1], 64), SizeBytes: 1}}
		}, DeleteImage{"x"}},
		"profile": {func(n int) Body {
			return PutProfile{Profile: Profile{Name: "x", Kind: ProfileScript, Script: "#!ipxe\n", Text: strings.Repeat("t", n)}}
		}, DeleteProfile{Name: "x"}},
		"expectation": {func(n int) Body {
			return PutExpectation{Expectation{Name: "x", Select: strings.Repeat("s", n)}}
		}, DeleteExpectation{"x"}},
		"BMC network": {func(n int) Body {
			return PutBMCNetwork{Network: network, User: new(strings.Repeat("u", n))}
		}, DeleteBMCNetwork{network}},
	}
	for name, kind := range kinds {
		t.Run(name, func(t *testing.T) {
			r := rigAt(t, LevelHistory)
			accepts := func(version string, b Body) string {
				t.Helper()
				if err := r.doIf(version, b); err != nil {
					t.Fatalf("%T with %q: %v", b, version, err)
				}
				return r.s.TargetVersion(b)
			}
			refuses := func(version string, b Body) {
				t.Helper()
				before := r.s.TargetVersion(b)
				if err := r.doIf(version, b); !IsVersionConflict(err) || r.s.TargetVersion(b) != before {
					t.Fatalf("%T with %q: %v, want a conflict and no change", b, version, err)
				}
			}
			refuses(VersionAny, kind.put(1))
			first := accepts(VersionAbsent, kind.put(1))
			refuses(VersionAbsent, kind.put(2))
			accepts(first, kind.put(2))
			refuses(first, kind.put(3))
			refuses(first, kind.delete)
			accepts(VersionAny, kind.put(1))
			last := accepts("", kind.put(3))
			accepts(last, kind.delete)
			refuses(last, kind.put(1))

			r = rigAt(t, LevelDefaults)
			accepts(first, kind.put(2)) // as on the nodes of that release
		})
	}
}

func TestADeliveryKeepsAWebhooksVersion(t *testing.T) {
	r, put := rigAt(t, LevelHistory), PutWebhook{Name: "chat", Sealed: []byte{1}}
	r.must(put)
	read := r.s.TargetVersion(put)
	r.must(NoteDelivery{Name: "chat", Delivered: 1, Problem: "timeout"})
	if err := r.doIf(read, ChooseEvents{Name: "chat", Events: []string{"failures"}}); err != nil {
		t.Fatal(err)
	}
	if err := r.doIf(read, put); !IsVersionConflict(err) {
		t.Errorf("after a change of the events: %v, want a conflict", err)
	}
}

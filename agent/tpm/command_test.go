package tpm

import (
	"slices"
	"testing"
)

// refusesOnce answers its first command with a code, and accepts the others.
type refusesOnce struct{ code uint32 }

func (r *refusesOnce) Write(b []byte) (int, error) { return len(b), nil }

func (r *refusesOnce) Read(b []byte) (int, error) {
	n := copy(b, slices.Concat(u16(tagNoSessions), u32(headerBytes), u32(r.code)))
	r.code = 0
	return n, nil
}

func TestOnlyABusyTPMIsRetried(t *testing.T) {
	t.Parallel()
	for code, want := range map[uint32]bool{codeRetry: true, codeNVRate: true, codeNVUnavailable: true, codeLockout: false} {
		err := resetCounter(&refusesOnce{code})
		if (err == nil) != want {
			t.Errorf("code %#x: got %v, want a retry: %v", code, err, want)
		}
	}
}

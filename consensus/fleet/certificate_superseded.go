package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// certificateToDrop returns the index of the certificate that matters least.
func (s *State) certificateToDrop() int {
	if s.level >= LevelObserved {
		if i := slices.IndexFunc(s.certificates, s.isSuperseded); i >= 0 {
			return i
		}
	}
	return max(0, slices.IndexFunc(s.certificates, func(e *EraseCertificate) bool { return !e.Sanitizes() }))
}

func (s *State) isSuperseded(old *EraseCertificate) bool {
	if len(old.Erased) == 0 {
		return false
	}
	// Its successor is in both lists. A machine that erases many disks has a long one, and so has a shared serial.
	candidates := s.byCertified[old.Machine.ID]
	ofDisk := s.byCertified[cmp.Or(old.Erased[0].Serial, old.Erased[0].WWN)]
	if len(ofDisk) > 0 && len(ofDisk) < len(candidates) {
		candidates = ofDisk
	}
	return slices.ContainsFunc(candidates, func(e *EraseCertificate) bool { return e.supersedes(old) })
}

// supersedes reports whether e is a later erase of the same disks in the same machine, and at least as thorough.
func (e *EraseCertificate) supersedes(old *EraseCertificate) bool {
	if e.Number <= old.Number || e.Machine.ID != old.Machine.ID {
		return false
	}
	if old.Result == ResultSanitized && e.Result != ResultSanitized {
		return false
	}
	weakestFirst := []wire.EraseMethod{wire.EraseQuick, wire.EraseClear, wire.ErasePurge}
	for _, was := range old.Erased {
		now := findCertified(e.Erased, was.DiskID, true)
		if now == nil || slices.Index(weakestFirst, now.Achieved) < slices.Index(weakestFirst, was.Achieved) {
			return false
		}
	}
	return true
}

package checkup

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Faults names everything that is bad, a sentence for each part.
func Faults(m *fleet.Machine) []string { return Describe(m.Faults(), m) }

// Describe words faults, and takes those of one part together. m is nil for faults of the past.
func Describe(faults []fleet.Fault, m *fleet.Machine) (sentences []string) {
	for len(faults) > 0 {
		f, taken := faults[0], 1
		switch f.Kind {
		case fleet.FaultDiskLost:
			sentences = append(sentences, lostText(m, f.Disk))
		case fleet.FaultRAIDDrive, fleet.FaultRAIDVolume, fleet.FaultRAIDController:
			sentences = append(sentences, raidText(f, m))
		case fleet.FaultBMC:
			sentences = append(sentences, "the BMC reports Critical health; see the BMC event log for details")
		default:
			reasons := reasonOf(f)
			for ; taken < len(faults) && isOfSamePart(f, faults[taken]); taken++ {
				reasons += ", and " + reasonOf(faults[taken])
			}
			if reasons != "" {
				reasons = ": " + reasons
			}
			sentences = append(sentences, partOf(f)+" is failing"+reasons+whereToFind(m, f.Disk))
		}
		faults = faults[taken:]
	}
	return sentences
}

func isOfSamePart(f, next fleet.Fault) bool {
	return next.Kind != fleet.FaultDiskLost && next.Kind != fleet.FaultBMC && partOf(next) == partOf(f)
}

// whereToFind ends a sentence about a disk that somebody has to pull. m may be nil.
func whereToFind(m *fleet.Machine, disk wire.DiskID) string {
	if m == nil {
		return ""
	}
	place := m.PlaceOf(disk).String()
	if place == "" {
		return ""
	}
	return " (the disk is in " + place + ")"
}

func partOf(f fleet.Fault) string {
	switch f.Kind {
	case fleet.FaultMemoryReading, fleet.FaultMemoryTest:
		return "memory"
	case fleet.FaultCardLink:
		return "the link on NIC " + f.Card
	case fleet.FaultNodeLink:
		return "the link to the node"
	}
	return diskName(f.Disk)
}

func reasonOf(f fleet.Fault) string {
	if f.Kind == fleet.FaultDiskWrite {
		return "a write or verification failed on " + f.At.UTC().Format("2006-01-02 at 15:04 MST")
	}
	return wire.ReasonText(f.Reason)
}

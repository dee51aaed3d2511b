package checkup

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Faults names everything that is bad, a sentence for each part.
func Faults(m *fleet.Machine) []string { return Describe(m.Faults(), m.Storage()) }

// Describe words faults, and takes those of one part together. st is nil for faults of the past.
func Describe(faults []fleet.Fault, st *fleet.Storage) (sentences []string) {
	last := ""
	for _, f := range faults {
		part := partOf(f)
		switch {
		case f.Kind == fleet.FaultDiskLost:
			sentences = append(sentences, lostText(st, f.Disk))
		case f.Kind == fleet.FaultBMC:
			sentences = append(sentences, "its BMC says that its health is Critical; the BMC's own log has the reason")
		case part == last:
			sentences[len(sentences)-1] += ", and " + reasonOf(f)
		default:
			sentences = append(sentences, part+" is "+Verdict{wire.GradeBad, reasonOf(f)}.String())
			last = part
		}
	}
	return sentences
}

func partOf(f fleet.Fault) string {
	switch f.Kind {
	case fleet.FaultMemoryReading, fleet.FaultMemoryTest:
		return "its memory"
	case fleet.FaultCardLink:
		return "the link of card " + f.Card
	case fleet.FaultNodeLink:
		return "its link to the node"
	}
	return diskName(f.Disk)
}

func reasonOf(f fleet.Fault) string {
	if f.Kind == fleet.FaultDiskWrite {
		return "it failed while it was written or verified, on " + f.At.UTC().Format("2006-01-02 at 15:04 MST")
	}
	return f.Reason
}

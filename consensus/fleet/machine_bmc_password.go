package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// setBMCPassword stores the password of an edit, and has the BMC tried with it. It follows followBMC,
// so that a password that comes with a new address is kept.
//
// The rules cannot open a password. Whoever finds it unchanged sends the stored ciphertext again, and
// then a BMC that has refused it is left alone.
func (s *State) setBMCPassword(m, old *Machine, password *people.Secret, at time.Time, r *EditResult) {
	p := &m.Power
	if password == nil {
		leavesPassword := p.Password == "" && old.Power.Password != ""
		if leavesPassword && s.level >= LevelOutages {
			r.warn("the stored BMC password applies only to the previous BMC address; to undo the change, set that address again (see lpmos machine bmc %s)", m.Name)
		} else if leavesPassword && m.HasBMC() {
			r.warn("the stored BMC password was cleared because the BMC address changed; enter the password again")
		}
		return
	}
	if !m.HasBMC() {
		r.warn("the BMC password was not stored because the machine has no BMC address; add the address in the bmc column")
		return
	}
	if *password == p.Password {
		return
	}
	p.Password = *password
	s.tryAgain(p)
	if p.Request == nil {
		p.setRequest(&PowerRequest{Action: PowerStatus, Step: PowerCheck, Expires: at.Add(powerRequestLife)})
	}
}

// bmcPasswordChanges says that an edit has set a password, and nothing more about it.
func bmcPasswordChanges(old, m *Machine) []audit.Phrase {
	if m.Power.Password == "" || m.Power.Password == old.Power.Password {
		return nil
	}
	return []audit.Phrase{{Kind: "field_edited", Args: audit.Args{"field": "bmc_password"}}}
}

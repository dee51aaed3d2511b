package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Nodes reach the same state because they apply the same log with the same rules. A build that
// changed a rule would diverge from nodes that still run the previous build. So each such change
// belongs to a level, and the cluster uses the highest level that all of its nodes support. The
// rules that only released logs still need stand in the files level0*.go to level6*.go, and in
// package oldplanner.

// The levels. Their numbers are stored; 1 and 2 were never released.
const (
	// LevelFirst has the rules that every log starts with.
	LevelFirst = 0
	// LevelRacks has facts about images, disk rules, Secure Boot profiles, records of machines, presets,
	// batches, webhooks and power control.
	LevelRacks = 3
	// LevelConsent has approvals that bind several disks and the power, and audit records without sentences.
	LevelConsent = 4
	// LevelPlans has plans that are made before the log and carried in it, with findings in place of sentences.
	// It also has pools of machines, rolling batches and the history of hardware.
	LevelPlans = 5
	// LevelHosts has what a running OS knows about its disks and its network, and the SBAT data of bootloaders.
	// It also has hardware and BMC identities that are classified before the log.
	LevelHosts = 6
	// LevelVerified has the SSH host key that an agent has installed, and the first-boot drives of hosting providers.
	// It also has each machine's bootloader, and the reserved addresses of BMCs.
	// Promotions of nodes are remembered. Installs can be encrypted, and their recovery keys are stored.
	LevelVerified = 7
	// LevelObserved has what is observed of a machine after its install, such as the result of its first boot.
	// It also has approvals by disk identity, the creators of join tokens, and a retention policy for tasks.
	LevelObserved = 8
	// LevelOutages has outages that last until there is evidence of their end, and the cause of each power-off.
	// It also has addresses that another machine has taken, and safeguards against second rollouts and unrecorded installs.
	// It also keeps the password and the pinned certificate of a machine's earlier BMC addresses,
	// and the secret of an earlier SSO client.
	// It also allows ? = & % in the labels in a profile's arguments.
	LevelOutages = 9
	// LevelDefaults has encrypted installs that clear their disks first, and static addresses with their network's DHCP options.
	// It also has the short wait of machines that came unasked, and approvals in advance without a reboot.
	LevelDefaults = 10
	// LevelHistory has one history of used disks, probes before a rollout's rounds, and boots in the order of the log.
	// It also has approvals for the next boot, the network backends of images, and preconditions for replacing and cancelling.
	// It also has tasks that run a profile's installer, and the IPv6 networks of nodes.
	LevelHistory = 11
	// LevelEvidence judges installers by the answer files that they get, and has the table of activities. Only evidence
	// ends a RAID fault, makes a disk clean, or makes a BMC's job ours.
	LevelEvidence = 12

	// Level is the highest level that this build supports.
	Level = LevelEvidence
	// OldestLevel is the level of the previous release, and the lowest at which this build accepts changes. The rules
	// of lower levels only apply what older releases have written.
	OldestLevel = LevelHistory
)

// RaiseLevel moves the cluster to a level that all of its nodes support. It does nothing if the
// cluster is already there, so every node may propose it.
type RaiseLevel struct{ Level int }

func (b RaiseLevel) apply(s *State, c Command) (any, error) {
	if b.Level > s.level {
		if s.level < LevelConsent && b.Level >= LevelConsent {
			s.adoptPowerOfLevel3()
		}
		if s.level < LevelPlans && b.Level >= LevelPlans {
			s.adoptErasesOfLevel4()
			s.adoptIDsOfLevel4()
		}
		reachesHosts := s.level < LevelHosts && b.Level >= LevelHosts
		reachesHistory := s.level < LevelHistory && b.Level >= LevelHistory
		reachesVerified := s.level < LevelVerified && b.Level >= LevelVerified
		if s.level < LevelOutages && b.Level >= LevelOutages {
			s.adoptOutagesOfLevel8(c)
		}
		s.level = b.Level
		s.suspendExpiries(c)
		if reachesHosts {
			s.adoptWritesOfLevel5()
		}
		if reachesVerified {
			s.adoptBootloadersOfLevel6()
		}
		if reachesHistory {
			s.adoptDisksOfLevel10()
		}
		if s.level >= LevelConsent {
			s.moveAssignedIntoRecords()
		}
		s.record(c, audit.Record{}, audit.Fact{Kind: "cluster.level_raised", Args: audit.Args{"level": b.Level}})
		s.withdrawStaleApprovals(c)
	}
	return nil, nil
}

// errUpgrading refuses a command that every node can read, but whose level the cluster has yet to reach.
func errUpgrading() error {
	return refuse(Conflict, "the cluster is still finishing its upgrade; try again in a moment")
}

// CheckLevel refuses what needs a level that the cluster has yet to reach, and names the nodes to upgrade.
// The purpose completes "to …". Ask before proposing: the rules of a lower level would ignore new fields.
func (s *State) CheckLevel(level int, purpose string) error {
	if s.level >= level {
		return nil
	}
	if behind := s.Behind(level); len(behind) > 0 {
		return refuse(Conflict, "to %s, first upgrade these nodes: %s", purpose, strings.Join(behind, ", "))
	}
	return errUpgrading()
}

// AwaitsUpgrade reports whether the cluster is below OldestLevel. A state that has no cluster yet is new, not old.
func (s *State) AwaitsUpgrade() bool { return s.level < OldestLevel && s.Cluster() != nil }

// Level returns the cluster's current level.
func (s *State) Level() int { return s.level }

// Behind returns the names of the nodes that do not support the level yet.
func (s *State) Behind(level int) (names []string) {
	for _, n := range s.Nodes() {
		if n.Level < level {
			names = append(names, s.nodeName(n.ID))
		}
	}
	slices.Sort(names)
	return names
}

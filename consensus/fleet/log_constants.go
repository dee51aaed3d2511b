package fleet

import "time"

// Everything in this file is part of the log's meaning. Rules read these values, so a build with
// other values would compute a different state from the same log. To change one, add a Level and
// keep the old value for lower levels, or make it a field of Policy. The same goes for the
// grammars inside the rules: names, placeholder ids, disk rules and templates.

// Approvals.
const (
	defaultApprovalLife = time.Hour
	minApprovalLife     = 5 * time.Minute
	maxApprovalLife     = 24 * time.Hour
	maxCap              = 1000 // also bounds how many approval times the state remembers
	maxWindow           = 24 * time.Hour
	maxClockSkew        = 2 * time.Minute // between nodes
	confirmChars        = 4               // of a disk's serial number, typed to confirm
)

// defaultPolicy applies until an admin changes it.
var defaultPolicy = Policy{ApprovalCap: 10, ApprovalWindow: 10 * time.Minute, SecondApprover: SecondOverCap}

// Machines and tasks.
const (
	maxMachines       = 20_000 // any client on the network can report, so there has to be a limit
	maxNetboots       = 5      // boots into the agent without a report before a machine is held
	maxFormerSessions = 4
	maxFailedDisks    = 256 // of one machine
	maxClaims         = maxMachines
	// claimRetention is how long a used claim code is remembered after it expires. Otherwise one
	// node with a fast clock could drop it while the others still accept it.
	claimRetention = 24 * time.Hour
)

// Profiles and one-time boots. Profiles live in the log and in every node's memory.
const (
	NextBootLife = time.Hour     // a machine powered on a week later must not end up in an installer
	answerLife   = 6 * time.Hour // installers fetch answer files within minutes, and they may hold secrets
	// diskCheckLife is how long the agent's check of the approved disk stays valid. A large server
	// needs 15 minutes to restart and would otherwise loop between agent and firmware.
	diskCheckLife   = 20 * time.Minute
	maxProfiles     = 200
	maxProfileFiles = 16
	maxAnswers      = 16
	maxTemplate     = 64 << 10
	maxArgs         = 1024
	maxLoader       = 16 << 20
)

// Records of machines.
const (
	MaxEdits        = 1000 // in one command
	maxAuditedEdits = 50   // more changes in one command make a single audit record
	maxLabels       = 32
	maxRecordText   = 256 // bytes of any field but the note
	maxNote         = 2000
	maxDeclaredMACs = 64
	maxNameServers  = 8
	maxDHCPOptions  = 32
	maxDHCPValue    = 4096 // bytes; the longest option takes 3,075 in hexadecimal
	maxRejected     = 16   // dismissed rivals that a machine remembers
)

// Open tasks are in every node's memory, uncompressed.
const (
	maxOpenTasks = maxMachines
	maxOpenBytes = 64_000_000 // of their keys, user data, network configuration and tags
)

// Batches and presets.
const (
	MaxBatch      = 1000             // machines
	maxBatches    = 200              // that are kept
	firstBootWait = 15 * time.Minute // for written systems to report; some images never do
	maxPresets    = 100
)

// An erase whose machine has restarted.
const (
	maxErasePause  = 30 * 24 * time.Hour // since it was last heard of
	maxIntactPause = time.Hour           // the same, if a disk could have been used meanwhile
	maxResumes     = 20
)

// Checks and expectations.
const (
	MinCheckSeconds = 1
	MaxCheckSeconds = 600
	checkGrace      = time.Minute // beyond those seconds, for the agent to find another node
	maxExpectations = 100
)

// Reports of storage. A system may change it storageBurst times in a row, which is enough for a lost disk and
// its replacement, and then once per storagePause.
const (
	storageBurst  = 30
	storagePause  = time.Hour
	MaxArraySlots = 256
)

// Webhooks.
const (
	maxWebhooks = 16
	maxChanges  = 50_000 // that wait for a webhook: about 2,500 installs
)

// Power.
const (
	powerRequestLife  = time.Hour
	maxPowerLines     = 12 // of a machine's timeline
	maxBMCNetworks    = 256
	minBMCNetworkBits = 8
	maxBMCSerials     = 4 // of a BMC's identity
	maxBMCMACs        = 64
	maxBMCIDLength    = 80 // characters of a serial number or model
	maxPowerGap       = time.Minute
	maxSoftOff        = 30 * time.Minute
	defaultPowerGap   = time.Second
	defaultSoftOff    = 2 * time.Minute
)

// Fast boots.
const (
	// fastBootWatch is how long after one the machine may be restarted for that. Later, somebody may be at work on it.
	fastBootWatch = 30 * time.Minute
	// silenceLife is how long a finding of silence allows the power to be cut.
	silenceLife = 2 * time.Minute
)

// Accounts that agents create on their BMCs.
const (
	accountWait = time.Hour        // for the machine to boot into the agent
	accountLife = 10 * time.Minute // for the agent's answer
)

// maxWrittenDisks bounds the list of written disks. While it is full, a pool erases every machine that it approves.
const maxWrittenDisks = 1_000_000

// Pools of machines.
const (
	maxMachinePools = 256
	MaxAllocation   = 3650 * 24 * time.Hour
	maxNotice       = 24 * time.Hour // between the warning and the end of an allocation
)

// Rolling batches.
const (
	MaxRollLife   = 7 * 24 * time.Hour
	restartMargin = 15 * time.Minute // that an approval must have left when its machine is shut down
)

// Changes of hardware.
const (
	maxHistory = 100         // per machine
	linkWait   = time.Minute // for a link to come up
)

// Address pools.
const (
	poolBlocks  = 16                       // per range, if it is large enough
	cutOffGrace = 24 * time.Hour           // how long a node that is cut off keeps leasing addresses
	leaseGrace  = 2 * time.Hour            // until its last lease has expired
	blockGrace  = cutOffGrace + leaseGrace // until another node may take a freed block
)

// stalledAfter is how long a rollout waits for a task that does not change. A restart by a BMC times out sooner,
// with a more precise reason.
const stalledAfter = 45 * time.Minute

// BootTime is how long a server may take from a power-on to a running OS.
const BootTime = 10 * time.Minute

// Network settings.
const (
	maxNetworks     = 10_000
	maxNetworkItems = 32
	maxNetworkValue = 1024
)

// Retention of tasks, per machine.
const (
	maxKeepTasks   = 1000
	maxKeepExactly = 32 // with a higher limit, tasks are deleted a pack at a time
)

// Join tokens.
const (
	maxJoinTokens      = 1000
	joinTokenRetention = 24 * time.Hour // after use or expiry, so that a refusal can say why
)

// History. The oldest records are dropped first.
const (
	maxDone         = 16_384 // commands whose outcome is remembered
	maxLogLines     = 100    // per task
	maxEvidence     = 20     // installs per machine
	maxKeptEvidence = 10_000 // installs whose tasks are gone
	MaxCertificates = 20_000 // of erases
	packSize        = 8      // past tasks compressed together, to a third of their separate size
)

const (
	maxRecoveryKeys = 64 // of one machine
	maxKeyDisks     = 32 // that one recovery key lists
)

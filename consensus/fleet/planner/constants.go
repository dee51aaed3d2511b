package planner

const (
	maxLayoutsTried = 100
	minDataPart     = 32 << 20
	arrayOverhead   = 4 << 20 // of each member, for its superblock and bitmap
	lvmExtent       = 4 << 20
	minCoreOSMemory = 3584 << 20 // what a machine with 4 GiB reports at least; the root is kept there during the move
	minCoreOSRoot   = 8 << 30    // it refuses to start from a smaller one that another partition follows
	coreOSBootBytes = 384 << 20
	coreOSArrayRoom = 256 << 20 // more than the root's array keeps for itself
	agentKernelCA   = "Debian Secure Boot CA"
)

var smallestFilesystem = map[string]uint64{"ext4": 16 << 20, "xfs": 300 << 20}

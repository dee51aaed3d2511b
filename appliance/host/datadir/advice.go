package datadir

import "github.com/lpmos/lpmos/agent/plain/service"

// RecoverAdvice is the fix for a consensus.LostEntriesError.
func RecoverAdvice(dataDir string) string {
	return "stop the service, run sudo lpmos recover --yes --data-dir " + service.ShellWord(dataDir) +
		" to keep everything before the damage, and start the service again; " +
		"if you have a backup from after that time, restore it instead (docs/runbook.md#restore)"
}

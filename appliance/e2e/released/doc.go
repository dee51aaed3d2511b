// Package released tests that this build works with what the releases left behind. It has no code of its own.
// testdata/releases.txt lists the releases, and make record-release adds one.
//
// testdata/COMMIT.tar.zst was written by that release, with record_data_test.go or, up to 0.4.0, with
// testdata/generate-COMMIT.go.txt. It must not be regenerated with newer code. Its keys belong to no real
// cluster. It holds:
//
//	data/           a data directory with a snapshot and later log entries
//	state.backup    an encrypted backup of the same state
//	state.jsonl     that state, as the release saw it
//	tasks.json      its tasks, including the packed ones
//	restored.jsonl  the state after the release restored the backup
//	agent.json      what the release's agent sent next, and the answers it accepted
//
// The other files named COMMIT-* come from that release too, and must not change:
//
//	config.yaml       its "lpmos config reference", without the prose
//	leases.db.zst     its leases after twelve simulated machines had booted (49fb182 only)
//	fields.txt        the Go names of the stored fields that have a value in its state
//
// Only the last release's interfaces are kept:
//
//	openapi.json.zst  its /openapi.json, and the schemas that huma derives from its frame types
//	commands.txt      its commands and flags; "=" marks a flag that takes a value
//
// Package main cannot be imported, so commands and exit codes are tested in cmd/lpmos/released_test.go.
// The folder goclient checks the API of the Go client.
package released

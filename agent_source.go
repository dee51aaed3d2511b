// Package lpmos carries the agent's source, so that a binary from go install can build its boot image
// without a checkout or a module cache, and the manual. It is here because embed cannot reach above its own folder.
package lpmos

import "embed"

// AgentSource holds everything that cmd/lpmos-agent imports from this module. embed cannot exclude files, so the
// patterns spell out the names that do not end in _test.go. Each has to match a file, and a test says when one is missing.
//
//go:embed go.mod agent/storage/*.sh agent/install/*.py
//go:embed cmd/lpmos-agent/*[^t].go cmd/lpmos-agent/*[^s]t.go
//go:embed agent/*[^t].go agent/*[^s]t.go
//go:embed agent/*/*[^t].go agent/*/*[^s]t.go agent/*/*[^e]st.go agent/*/*[^t]est.go agent/*/*[^_]test.go
var AgentSource embed.FS

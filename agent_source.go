// Package lpmos carries the agent's source, so that a binary from go install can build its boot image
// without a checkout or a module cache, and the manual. It is here because embed cannot reach above its own folder.
package lpmos

import "embed"

// AgentSource holds everything that cmd/lpmos-agent imports from this module.
//
//go:embed go.mod cmd/lpmos-agent/*.go agent/*.go agent/*/*.go agent/storage/*.sh
var AgentSource embed.FS

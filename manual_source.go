package lpmos

import "embed"

// ManualSource holds the manual that a node serves: docs, and the documents that its pages link to.
// Only cmd/lpmos passes it on, so that editing a page rebuilds no other package.
//
//go:embed docs LICENSE ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md README.md SECURITY.md consensus/*.md netboot/*.md
//go:embed agent/README.md appliance/README.md cmd/README.md consensus/fleet/README.md images/README.md ui/README.md
var ManualSource embed.FS

package cluster

import (
	"bytes"
	"path/filepath"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/trust"
)

// KeyHealth reports a secret or CA file that can be parsed but does not match the log. Neither has a checksum, and the
// node would otherwise notice only when it has to sign an install or renew its certificate.
func (m *Member) KeyHealth(dataDir string) []service.Report {
	record := Record(m.Node)
	if len(record.Sealed) == 0 || record.ID != m.Identity.Cluster {
		return nil
	}
	file := "ca.pem"
	if bytes.Equal(record.CACert, m.Identity.CA.Raw) {
		if _, err := trust.OpenCA(record.ID, record.CACert, record.Sealed, m.Identity.Secret); err == nil {
			return nil
		}
		file = "secret"
	}
	return []service.Report{{Service: service.Certificates, Subject: file, State: service.Down,
		Problem: filepath.Join(dataDir, "trust", file) + " is damaged, so this node cannot authorize installs or renew certificates",
		Fix: "replace the file with your copy or with that of another node, and restart the node; without a copy, " +
			"run lpmos backup and restore it into an empty data directory"}}
}

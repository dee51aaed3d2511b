package operators

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/certificate"
)

// The fourth law. Data counts from the moment at which LPMOS has it written, or an agent reports it.
// Neither forgetting a machine nor restoring a backup is an excuse.

func (d *disk) reported(h *host) {
	if !d.unreadable && !d.contents.Blank() {
		d.dataSeen[h] = true
	}
}

// judgeCertificate is called for each file that is handed out, with what the command has said beside it.
func (w *world) judgeCertificate(file []byte, warns func(certificate.CertificateFile) bool) {
	read, err := certificate.Read(file)
	if err != nil {
		w.fail("read a certificate: %v", err)
		return
	}
	e := read.File.Certificate
	untruth, warned := w.untruthOf(e), warns(read.File)
	switch {
	case untruth != "" && warned:
		w.count(certificateOutdated)
	case untruth != "":
		w.fail("law 4: certificate %d of %s is handed out without a warning, but %s", e.Number, e.Machine.Name, untruth)
	case !warned && e.Result == fleet.ResultSanitized:
		w.count(certificateTrue)
	}
}

// untruthOf says what contradicts a certificate now, or "".
func (w *world) untruthOf(e fleet.EraseCertificate) string {
	for _, certified := range e.Erased {
		d := diskWith(certified.Serial, w.allDisks)
		if certified.Achieved != wire.EraseQuick && len(d.dataSeen) > 0 {
			return fmt.Sprintf("the certified disk %s holds data", d)
		}
	}
	if e.Result != fleet.ResultSanitized {
		return ""
	}
	h := w.hostWith(e.Machine.MAC)
	if h.hiddenData {
		return "the machine has a disk that no erase can reach"
	}
	for _, d := range h.disks {
		if d.dataSeen[h] {
			return fmt.Sprintf("the machine has data on %s", d)
		}
	}
	return ""
}

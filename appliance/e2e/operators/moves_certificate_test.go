package operators

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/certificate"
)

// fetchCertificate gets one in any of the ways that the command line has.
func (w *world) fetchCertificate() {
	p := w.human()
	var list types.CertificateList
	w.read(p, "GET /certificates", nil, &list)
	if len(list.Certificates) == 0 {
		return
	}
	e := pick(w, list.Certificates)
	if w.chance(10) {
		w.exportCertificates(p, e.Machine.Serial)
		return
	}
	inMachine := pick(w, w.hostWith(e.Machine.MAC).disks)
	which := pick(w, []string{e.Machine.Name, e.Machine.Serial, inMachine.serial, fmt.Sprint("--number=", e.Number)})
	out := w.lpmos(p, "", "machine", "certificate", which, "--json")
	if out.err != nil {
		return
	}
	w.judgeCertificate(out.stdout.Bytes(), func(f certificate.CertificateFile) bool {
		// A warning that repeats the certificate takes nothing back.
		return strings.Contains(strings.ReplaceAll(out.stderr.String(), "warning: "+f.Statement, ""), "warning:")
	})
}

func (w *world) exportCertificates(p person, of string) {
	dir := w.tempDir()
	out := w.lpmos(p, "", "machine", "certificate", "export", dir, of)
	paths, _ := filepath.Glob(filepath.Join(dir, "erase-*.json")) // the pattern is sound
	for _, path := range paths {
		file, err := os.ReadFile(path)
		if err != nil {
			w.fail("read an export: %v", err)
			return
		}
		w.count(certificatesExported)
		w.judgeCertificate(file, func(f certificate.CertificateFile) bool {
			return regexp.MustCompile(fmt.Sprintf(`warning:.*certificate %d\b`, f.Certificate.Number)).Match(out.stderr.Bytes())
		})
	}
}

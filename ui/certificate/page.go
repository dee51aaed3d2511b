package certificate

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	_ "embed"
	"fmt"
	"html"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

//go:embed page.css
var style string

// line is a table row in the printable certificate.
type line struct{ Name, Value string }

// htmlWriter builds a page. LPMOS links no template engine.
type htmlWriter struct{ strings.Builder }

// add writes a line of markup. Each of its %s is a text, and is escaped.
func (p *htmlWriter) add(markup string, texts ...string) {
	escaped := make([]any, len(texts))
	for i, text := range texts {
		escaped[i] = html.EscapeString(text)
	}
	p.WriteString(fmt.Sprintf(markup, escaped...) + "\n")
}

// render returns what people see of a page.
func render(file CertificateFile) (string, error) {
	ca, err := x509.ParseCertificate(file.Authority)
	if err != nil {
		return "", fmt.Errorf("failed to parse the cluster CA certificate: %w", err)
	}
	e := &file.Certificate
	var p htmlWriter
	p.head(Title(e) + ": " + e.Machine.Name)
	p.add(`<body>`)
	p.add(`<main>`)
	p.add(`<h1>%s</h1>`, Title(e))
	if e.Sanitizes() {
		p.add(`<p>No. %s · Clear and Purge as in NIST SP 800-88</p>`, fmt.Sprint(e.Number))
	} else {
		p.add(`<p>No. %s</p>`, fmt.Sprint(e.Number))
	}
	p.add(`<p class="statement %s">%s</p>`, string(e.Result), file.Statement)
	p.add(`<h2>Machine</h2>`)
	p.lines(machineLines(e.Machine))
	p.add(`<h2>Erase</h2>`)
	p.lines(eraseLines(e))
	if e.Image != "" {
		p.add(`<p>The same task was to install <bdi>%s</bdi>.</p>`, e.Image)
	}
	p.disks("Disks not erased", NotErased(e))
	p.list("Not reached", e.NotReached)
	if e.Sanitizes() {
		p.disks("Disks sanitized", e.Erased)
		p.blanks(e)
	} else {
		p.disks("Disks whose signatures were removed", e.Erased)
	}
	p.proof(e, ca)
	p.add(`</main>`)
	p.add(`</body>`)
	p.add(`</html>`)
	return p.String(), nil
}

func (p *htmlWriter) head(title string) {
	p.add(`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%s</title>`, title)
	p.WriteString("<style>\n" + style + "</style>\n</head>\n")
}

func (p *htmlWriter) lines(lines []line) {
	p.add(`<dl>`)
	for _, l := range lines {
		p.add(`<div><dt>%s</dt><dd><bdi>%s</bdi></dd></div>`, l.Name, cmp.Or(l.Value, "–"))
	}
	p.add(`</dl>`)
}

func (p *htmlWriter) disks(heading string, disks []fleet.CertifiedDisk) {
	if len(disks) == 0 {
		return
	}
	p.add(`<h2>%s</h2>`, heading)
	for _, d := range disks {
		p.add(`<section class="disk">`)
		p.add(`<h3><bdi>%s</bdi> <span>%s</span></h3>`, d.String(), Outcome(d))
		p.lines(diskLines(d))
		p.add(`</section>`)
	}
}

func (p *htmlWriter) list(heading string, items []string) {
	if len(items) == 0 {
		return
	}
	p.add(`<h2>%s</h2>`, heading)
	p.add(`<ul>`)
	for _, item := range items {
		p.add(`<li>%s</li>`, item)
	}
	p.add(`</ul>`)
}

// blanks are for what only people can give (NIST SP 800-88r1 §4.8).
func (p *htmlWriter) blanks(e *fleet.EraseCertificate) {
	p.add(`<section class="people">`)
	p.add(`<h2>To be filled in by hand, for no. %s: <bdi>%s %s</bdi></h2>`, fmt.Sprint(e.Number), e.Machine.Name, e.Machine.Serial)
	p.add(`<table>`)
	p.add(`<thead><tr><td></td><th scope="col">Sanitized by</th><th scope="col">Verified and accepted by</th></tr></thead>`)
	p.add(`<tbody>`)
	for _, name := range []string{"Name", "Title", "Organization", "Location", "Contact", "Date", "Signature"} {
		p.add(`<tr><th scope="row">%s</th><td></td><td></td></tr>`, name)
	}
	for _, name := range []string{"Property number", "Destination"} {
		p.add(`<tr><th scope="row">%s</th><td colspan="2"></td></tr>`, name)
	}
	p.add(`</tbody>`)
	p.add(`</table>`)
	p.add(`</section>`)
}

func (p *htmlWriter) proof(e *fleet.EraseCertificate, ca *x509.Certificate) {
	p.add(`<section class="proof">`)
	p.add(`<h2>Digital signature</h2>`)
	p.lines([]line{
		{"Signed by", ca.Subject.CommonName},
		{"Its fingerprint", fmt.Sprintf("%x", sha256.Sum256(ca.RawSubjectPublicKeyInfo))},
		{"Audit record", fmt.Sprint(e.AuditSeq)},
		{"Its hash", e.AuditHash},
		{"Plan", e.PlanHash},
	})
	p.add(`<p>This page describes the disks when the erase ended. Its file is signed, and a printout is not. To check the file, run
<code>lpmos machine certificate verify FILE --authority FINGERPRINT</code> with the fingerprint that the cluster's owner gives you, not the one above.</p>`)
	p.add(`</section>`)
}

func machineLines(m fleet.CertifiedMachine) []line {
	lines := []line{{"Name", m.Name}, {"Maker", m.Vendor}, {"Model", m.Product}, {"Serial number", m.Serial}, {"Asset tag", m.AssetTag}, {"UUID", m.UUID}}
	if m.FirmwareAssetTag != "" {
		lines = append(lines, line{"Asset tag in firmware", m.FirmwareAssetTag})
	}
	return lines
}

func eraseLines(e *fleet.EraseCertificate) []line {
	approval := strings.Join(e.ApprovedBy, " and ")
	if !e.ApprovedAt.IsZero() {
		approval += ", " + moment(e.ApprovedAt)
	}
	return []line{{"Asked for", methods[e.Method]}, {"Approved by", approval}, {"Started", moment(e.StartedAt)}, {"Ended", moment(e.EndedAt)},
		{"Tool", "LPMOS agent " + e.AgentVersion}, {"Task", e.TaskID}}
}

func diskLines(d fleet.CertifiedDisk) []line {
	kind := strings.Trim(media[d.Media]+", "+d.Transport, ", ")
	lines := []line{{"Maker", d.Vendor}, {"Model", d.Model}, {"Serial number", d.Serial}, {"WWN", d.WWN}, {"Firmware", d.Firmware},
		{"Capacity", fmt.Sprintf("%s (%d bytes)", plain.Bytes(d.SizeBytes), d.SizeBytes)}, {"Media type", kind}}
	if d.Command != "" {
		lines = append(lines, line{"Command", command(d)}, line{"Verification", verification(d)}, line{"Raw status", d.Status})
	}
	if d.InsteadOf != "" {
		lines = append(lines, line{"Not carried out", cmp.Or(commands[d.InsteadOf], string(d.InsteadOf))})
	}
	if !d.LastSeen.IsZero() {
		lines = append(lines, line{"Last seen", moment(d.LastSeen)})
	}
	if d.Problem != "" {
		lines = append(lines, line{"Problem", d.Problem})
	}
	return lines
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

package cloudinit

import (
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"net/textproto"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/ui/cloudinit/internal/pyyaml"
)

const (
	maxNesting  = 8
	maxUnpacked = 1 << 20
	gzipMagic   = "\x1f\x8b"
)

var isGzipType = among(`application/gzip application/gzip-compressed application/gzipped application/x-compress
	application/x-compressed application/x-gunzip application/x-gzip application/x-gzip-compressed`)

// unpack replaces the text of a compressed part.
func (m *merged) unpack(p *part) (ok bool) {
	var inside []byte
	r, err := gzip.NewReader(strings.NewReader(p.text))
	if err == nil {
		inside, err = io.ReadAll(io.LimitReader(r, int64(m.budget)))
		m.budget -= len(inside)
	}
	switch {
	case m.budget == 0:
		m.unseen = "a compressed part"
		return false
	case err != nil:
		m.discard(*p, 0, "cloud-init cannot decompress this content and may ignore all user data: %v", err)
		return false
	}
	p.text, p.strict = string(inside), false
	m.decoded = append(m.decoded, p.text)
	return true
}

// addMessage reads a MIME message. Python reads messages that Go does not, so none is refused for its form.
func (m *merged) addMessage(p part) {
	msg, err := mail.ReadMessage(strings.NewReader(p.text))
	if err != nil {
		m.warn(p, 0, "this looks like a MIME message but cannot be parsed: %v", err)
		m.searchText(p.text)
		return
	}
	m.addEntity(p, textproto.MIMEHeader(msg.Header), msg.Body, 0)
}

func (m *merged) addEntity(p part, header textproto.MIMEHeader, body io.Reader, depth int) {
	contentType := header.Get("Content-Type")
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		p.strict = false
		params = map[string]string{"boundary": looseBoundary(contentType)}
	}
	p.mimeType = bareType(contentType)
	if !strings.HasPrefix(p.mimeType, "multipart/") {
		p.strict = p.strict && depth == 1
		m.addLeaf(p, header, body)
		return
	}
	if depth > maxNesting {
		m.unseen = "deeply nested parts"
		return
	}
	parts := multipart.NewReader(body, params["boundary"])
	for i := 0; ; i++ {
		next, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) && i > 0 {
			return
		}
		if err != nil {
			m.warn(p, 0, "cannot parse part %d of the MIME message: %v", i+1, err)
			return
		}
		m.addEntity(p.inner(i), next.Header, next, depth+1)
	}
}

func bareType(contentType string) string {
	name, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// looseBoundary reads a boundary that lacks its quotes, as Python does.
func looseBoundary(contentType string) string {
	_, rest, _ := strings.Cut(contentType, "boundary=")
	boundary, _, _ := strings.Cut(rest, ";")
	return strings.Trim(boundary, `" `)
}

func (m *merged) addLeaf(p part, header textproto.MIMEHeader, body io.Reader) {
	if _, params, err := mime.ParseMediaType(header.Get("Content-Disposition")); err == nil {
		p.fileName = params["filename"]
	}
	encoding := strings.ToLower(header.Get("Content-Transfer-Encoding"))
	isEncoded := true
	switch encoding {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	default:
		isEncoded = false
	}
	text, err := io.ReadAll(body)
	p.text = string(text)
	if err != nil || strings.HasPrefix(p.text, gzipMagic) {
		p.strict = false
	}
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) { // Python needs no closing boundary
		m.warn(p, 0, "this is not valid %.30s, so cloud-init may misread it: %v", cmp.Or(encoding, "MIME"), err)
	}
	p.mergeType = cmp.Or(header.Get("Merge-Type"), header.Get("X-Merge-Type"))
	if isGzipType(p.mimeType) {
		if !m.unpack(&p) {
			return
		}
		p.mimeType, p.mergeType, isEncoded = "", "", false
	}
	m.leaves = append(m.leaves, File{Name: p.fileName, Text: p.text})
	if isEncoded {
		m.decoded = append(m.decoded, p.text)
		for _, w := range LostCharacter(p.text) {
			m.addWarning(p, w.Line, w.Text)
		}
	} else {
		m.checkASCII(p)
	}
	if !strings.Contains(p.mimeType, "/") {
		p.mimeType = typePlain
	}
	switch p.mimeType {
	case typePlain, typeScript, "text/x-not-multipart": // only for these does the first line count
		p.mimeType = cmp.Or(headerTypes[known(p.text)], p.mimeType)
	}
	m.addPart(p)
}

func (m *merged) checkASCII(p part) {
	at := strings.IndexFunc(p.text, func(r rune) bool { return r > unicode.MaxASCII })
	if at >= 0 {
		m.warn(p, strings.Count(p.text[:at], "\n")+1, "cloud-init 22.4 (Debian 12) garbles or ignores a MIME part with "+
			"non-ASCII characters: remove them, or encode the part in base64 without compression")
	}
}

func (m *merged) addArchive(p part) {
	p.strict = p.strict && known(p.text) == "#cloud-config-archive"
	root, err := pyyaml.Parse(p.text)
	if err == nil && pyyaml.KindOf(root) != pyyaml.IsList {
		err = pyyaml.FaultAt(pyyaml.PositionOf(root), "an archive must be a list of parts, but this is a %s", pyyaml.KindOf(root))
	}
	if err != nil {
		m.reject(p, err)
		return
	}
	for i, item := range pyyaml.Items(root) {
		m.addArchiveItem(p.inner(i), item)
	}
}

func (m *merged) addArchiveItem(p part, item *pyyaml.Node) {
	content, given := item, pyyaml.Scalar(pyyaml.Child(item, "type"))
	if pyyaml.KindOf(item) == pyyaml.IsMapping {
		content = pyyaml.Child(item, "content")
	}
	p.text = pyyaml.Scalar(content)
	m.budget = max(0, m.budget-len(p.text)) // aliases can repeat a large part
	if m.budget == 0 {
		m.unseen = "the end of the archive"
		return
	}
	if content != nil && content.Tag == "binary" {
		data, _ := base64.StdEncoding.DecodeString(pyyaml.NotBase64.ReplaceAllString(p.text, "")) // Parse has checked it
		p.text, p.strict = string(data), false
	}
	for _, e := range pyyaml.Entries(item) {
		if strings.TrimPrefix(strings.ToLower(e.Key), "x-") == "merge-type" {
			p.mergeType = pyyaml.Scalar(e.Value)
		}
	}
	p.mimeType = cmp.Or(bareType(given), headerTypes[known(p.text)])
	p.strict = p.strict && given == bareType(given)
	switch {
	case pyyaml.KindOf(content) != pyyaml.IsText:
		m.discard(p, 0, `cloud-init cannot use a part whose content is %s: put its text below "content: |"`, pyyaml.Describe(content))
	case p.mimeType == "":
		p.mimeType, p.strict = typeConfig, false
		if _, err := parseConfig(p.text); LineOf(err) > 0 {
			m.noteDiscarded(p, m.addWarning(p, LineOf(err), "cloud-init treats this part as an invalid cloud-config and ignores it: "+err.Error()))
			return
		}
		m.addPart(p)
	case !strings.Contains(p.mimeType, "/"):
		m.discard(p, 0, "invalid type %.60q causes cloud-init to ignore all user data: use a MIME type such as %s", given, typeConfig)
		m.failed = true
	case p.mimeType == typeArchive || p.mimeType == typeInclude || p.mimeType == typeIncludeOnce:
		m.discard(p, 0, "cloud-init ignores an #include or another archive inside an archive: use a MIME message")
		m.searchDiskKeys(p.text)
	default:
		m.addPart(p)
	}
}

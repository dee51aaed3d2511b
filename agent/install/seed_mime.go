package install

import (
	"encoding/base64"
	"slices"
	"strings"
)

const (
	// mimeBoundary cannot occur in a part, because base64 has no hyphen.
	mimeBoundary = "lpmos-part"
	// mimeLineBytes fill a line of 76 characters, which is the limit of RFC 2045.
	mimeLineBytes = 57
)

// mimeMessage joins parts for cloud-init. A #cloud-config-archive would be simpler, but cloud-init 24.4, which Rocky
// Linux and AlmaLinux ship, mistakes it for a #cloud-config and crashes.
func mimeMessage(parts string) string {
	return "Content-Type: multipart/mixed; boundary=\"" + mimeBoundary + "\"\nMIME-Version: 1.0\n\n" +
		parts + "--" + mimeBoundary + "--\n"
}

// mimePart uses base64, because cloud-init corrupts the non-ASCII text of an unencoded part.
func mimePart(contentType, name, content string) string {
	var part strings.Builder
	part.WriteString("--" + mimeBoundary + "\n")
	part.WriteString("Content-Type: " + contentType + "; charset=\"utf-8\"\n")
	part.WriteString("Content-Transfer-Encoding: base64\n")
	part.WriteString("Content-Disposition: attachment; filename=\"" + name + "\"\n\n")
	for line := range slices.Chunk([]byte(content), mimeLineBytes) {
		part.WriteString(base64.StdEncoding.EncodeToString(line) + "\n")
	}
	return part.String()
}

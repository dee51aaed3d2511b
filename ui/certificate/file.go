// Package certificate writes the certificate of an erase as a signed file, JSON or a page to print, and
// reads such files.
//
// A file ends with its signature, which covers every byte before it. So nothing has to be normalised or
// rendered again to verify it, and a later version with another wording still can.
package certificate

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const format = "lpmos erase certificate 1"

// Signer has the cluster's key.
type Signer interface {
	Certificate() []byte // of the key, as DER
	Authority() []byte   // that has certified it, as DER
	SignCertificate(content []byte) []byte
}

// CertificateFile is what a file says, apart from its signature.
type CertificateFile struct {
	Format      string                 `json:"format"`
	Statement   string                 `json:"statement" doc:"Human-readable result"`
	Certificate fleet.EraseCertificate `json:"certificate"`
	Key         []byte                 `json:"key" doc:"X.509 certificate of the signing key"`
	Authority   []byte                 `json:"authority" doc:"X.509 certificate of the cluster CA"`
	Signature   string                 `json:"signature,omitempty" doc:"Hex-encoded Ed25519 signature over the value of the format field, a newline, and every byte of the file before the signature value"`
}

// What stands around the signature of each kind of file, and before the JSON in a page.
const (
	jsonBefore = ",\n  \"signature\": \""
	jsonAfter  = "\"\n}\n"
	pageData   = "<!-- certificate "
	pageBefore = " -->\n<!-- signature "
	pageAfter  = " -->\n"

	signatureDigits = 128
)

func fileOf(e *fleet.EraseCertificate, key Signer) CertificateFile {
	return CertificateFile{Format: format, Statement: Statement(e), Certificate: *e, Key: key.Certificate(), Authority: key.Authority()}
}

// JSON returns the signed file for programs.
func JSON(e *fleet.EraseCertificate, key Signer) ([]byte, error) {
	body, err := json.MarshalIndent(fileOf(e, key), "", "  ")
	if err != nil {
		return nil, fmt.Errorf("failed to generate erase certificate %d: %w", e.Number, err)
	}
	return sign(key, string(bytes.TrimSuffix(body, []byte("\n}")))+jsonBefore, jsonAfter), nil
}

// Page returns the signed file for people. It needs no other file, and runs no script.
func Page(e *fleet.EraseCertificate, key Signer) ([]byte, error) {
	file := fileOf(e, key)
	visible, err := render(file)
	if err != nil {
		return nil, fmt.Errorf("failed to generate erase certificate %d: %w", e.Number, err)
	}
	data, err := json.Marshal(file)
	if err != nil {
		return nil, fmt.Errorf("failed to generate erase certificate %d: %w", e.Number, err)
	}
	return sign(key, visible+pageData+base64.StdEncoding.EncodeToString(data)+pageBefore, pageAfter), nil
}

func sign(key Signer, content, after string) []byte {
	return []byte(content + hex.EncodeToString(key.SignCertificate([]byte(content))) + after)
}

// Unverified is a file that was taken apart. Nothing in it counts until the signature has been checked.
type Unverified struct {
	File      CertificateFile
	Content   []byte // what was signed
	Signature []byte
}

var errNotOurs = errors.New("the file is not an erase certificate, or it was modified")

// Read takes a file of either kind apart.
func Read(file []byte) (Unverified, error) {
	var u Unverified
	before, after := jsonBefore, jsonAfter
	isPage := bytes.HasPrefix(file, []byte("<"))
	if isPage {
		before, after = pageBefore, pageAfter
	}
	rest, ends := bytes.CutSuffix(file, []byte(after))
	if !ends || len(rest) < signatureDigits {
		return u, errNotOurs
	}
	u.Content = rest[:len(rest)-signatureDigits]
	digits := string(rest[len(u.Content):])
	u.Signature, _ = hex.DecodeString(digits)
	body, found := bytes.CutSuffix(u.Content, []byte(before))
	if !found || hex.EncodeToString(u.Signature) != digits { // which also refuses capitals
		return u, errNotOurs
	}
	data := slices.Concat(body, []byte("}"))
	if isPage {
		data = dataOfPage(body)
	}
	if json.Unmarshal(data, &u.File) != nil || u.File.Format != format {
		return u, errNotOurs
	}
	return u, nil
}

// dataOfPage returns the JSON at the end of a page, or nil.
func dataOfPage(body []byte) []byte {
	at := bytes.LastIndex(body, []byte(pageData))
	if at < 0 {
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(string(body[at+len(pageData):]))
	if err != nil {
		return nil
	}
	return data
}

// Package catalogtest provides a fake mirror of all distributions in the built-in catalog.
package catalogtest

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math/big"
	"net/http"
	"regexp"
	"sync"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/lpmos/lpmos/images/catalog"
)

// Publisher serves https://HOST/PATH as /HOST/PATH.
type Publisher struct {
	Key *Key

	mu        sync.Mutex
	files     map[string][]byte
	redirects map[string]string
	requests  int
}

// New publishes every entry. Its newest build is what disk returns for the entry's name.
func New(key *Key, disk func(name string) []byte) *Publisher {
	p := &Publisher{Key: key, files: map[string][]byte{}, redirects: map[string]string{}}
	p.publishAll(disk)
	return p
}

// Catalog returns the built-in catalog with the fake mirror's signing key in place of the real keys.
func (p *Publisher) Catalog() []byte {
	return regexp.MustCompile(`[0-9A-F]{40}`).ReplaceAll([]byte(catalog.Builtin), []byte(p.Key.Fingerprint()))
}

// Put serves a file at HOST/PATH, or no longer if content is nil.
func (p *Publisher) Put(path string, content []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.files["/"+path] = content
}

// File returns what is served at HOST/PATH.
func (p *Publisher) File(path string) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.Clone(p.files["/"+path])
}

// Redirect sends those who ask for HOST/PATH to a URL.
func (p *Publisher) Redirect(path, to string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.redirects["/"+path] = to
}

// Requests counts all that it has had.
func (p *Publisher) Requests() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests
}

func (p *Publisher) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.requests++
	content, to := p.files[r.URL.Path], p.redirects[r.URL.Path]
	p.mu.Unlock()
	switch {
	case to != "":
		http.Redirect(w, r, to, http.StatusFound)
	case content == nil:
		http.NotFound(w, r)
	default:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
}

// Key is an OpenPGP key that was made, and signs, a day ago. Its methods panic on errors, which only a
// mistake in a test can cause.
type Key struct {
	*openpgp.Entity
	Config *packet.Config
}

// NewKey makes a key that expires after life, or never if that is 0.
func NewKey(life time.Duration) *Key { return newKey(packet.PubKeyAlgoEdDSA, life) }

// NewRSAKey is NewKey for SignV3, and takes much longer.
func NewRSAKey(life time.Duration) *Key { return newKey(packet.PubKeyAlgoRSA, life) }

func newKey(algorithm packet.PublicKeyAlgorithm, life time.Duration) *Key {
	yesterday := time.Now().Add(-24 * time.Hour)
	config := &packet.Config{Algorithm: algorithm, RSABits: 1024, Time: func() time.Time { return yesterday }, KeyLifetimeSecs: uint32(life.Seconds())}
	entity, err := openpgp.NewEntity("Publisher", "", "images@example.org", config)
	must(err)
	return &Key{entity, config}
}

// Fingerprint is that of the primary key.
func (k *Key) Fingerprint() string { return fmt.Sprintf("%X", k.PrimaryKey.Fingerprint) }

// Public returns the public key in binary.
func (k *Key) Public() []byte {
	var out bytes.Buffer
	must(k.Serialize(&out))
	return out.Bytes()
}

// Sign returns a detached signature in binary.
func (k *Key) Sign(content []byte) []byte {
	var out bytes.Buffer
	must(openpgp.DetachSign(&out, k.Entity, bytes.NewReader(content), k.Config))
	return out.Bytes()
}

// SignV3 returns a detached signature of version 3 (RFC 4880 §5.2.2), which GnuPG 2 verifies but cannot write.
func (k *Key) SignV3(content []byte, hash crypto.Hash) []byte {
	key, _ := k.SigningKey(k.Config.Now())
	trailer := binary.BigEndian.AppendUint32([]byte{byte(packet.SigTypeBinary)}, uint32(k.Config.Now().Unix()))
	h := hash.New()
	h.Write(content)
	h.Write(trailer)
	digest := h.Sum(nil)
	signed, err := key.PrivateKey.PrivateKey.(crypto.Signer).Sign(rand.Reader, digest, hash)
	must(err)
	value := new(big.Int).SetBytes(signed)
	hashID := map[crypto.Hash]byte{crypto.SHA1: 2, crypto.SHA256: 8, crypto.SHA512: 10}[hash]
	body := binary.BigEndian.AppendUint64(append([]byte{3, 5}, trailer...), key.PublicKey.KeyId)
	body = append(body, byte(packet.PubKeyAlgoRSA), hashID, digest[0], digest[1])
	body = append(binary.BigEndian.AppendUint16(body, uint16(value.BitLen())), value.Bytes()...)
	return append(binary.BigEndian.AppendUint16([]byte{0x89}, uint16(len(body))), body...)
}

// SignInline returns a text with its signature around it.
func (k *Key) SignInline(text []byte) []byte {
	var out bytes.Buffer
	w, err := clearsign.Encode(&out, k.PrivateKey, k.Config)
	must(err)
	_, err = w.Write(text)
	must(err)
	must(w.Close())
	return append(out.Bytes(), '\n')
}

// Armour turns a key or signature into text. kind is openpgp.PublicKeyType or openpgp.SignatureType.
func Armour(kind string, packets []byte) []byte {
	var out bytes.Buffer
	w, err := armor.Encode(&out, kind, nil)
	must(err)
	_, err = w.Write(packets)
	must(err)
	must(w.Close())
	return append(out.Bytes(), '\n')
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

package catalog

import (
	"bytes"
	"context"
	"crypto"
	_ "crypto/sha256" // the hashes of checksum lists
	_ "crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp"

	"github.com/lpmos/lpmos/images"
)

// maxKeys is the size of the largest file of keys or signatures, in bytes.
const maxKeys = 4 << 20

// Proof says where an image came from, and what is and is not known of it.
type Proof struct {
	URL        string
	Verified   string
	Unverified string
}

// Store takes an image, of size bytes if that is not 0. It has to read to the end, and keep nothing after
// an error: that of the verification comes in place of io.EOF.
type Store func(image io.Reader, size uint64) error

// Fetch downloads a build into store, and verifies it as its entry says.
func Fetch(ctx context.Context, fetcher *images.Fetcher, e Entry, build string, store Store) (Proof, error) {
	f := &fetch{fetcher: fetcher, entry: e, at: e.locate(build)}
	if err := f.refusePlainHTTP(); err != nil {
		return Proof{}, err
	}
	check, err := f.prepare(ctx)
	if err != nil {
		return Proof{}, err
	}
	body, size, err := fetcher.Open(ctx, f.at.image, images.DefaultMaxBytes, check != nil, e.redirects...)
	if err != nil {
		return Proof{}, notFetched("the image", err)
	}
	defer func() { _ = body.Close() }()
	if check == nil {
		err = store(body, size)
	} else {
		err = storeChecked(body, size, store, check)
	}
	if err != nil {
		return Proof{}, err
	}
	return f.proof(), nil
}

// fetch is one download, and what it has learnt so far.
type fetch struct {
	fetcher *images.Fetcher
	entry   Entry
	at      addresses

	keys      openpgp.EntityList
	signature []byte
	signer    string // the fingerprint, once the signature has been verified
	hash      crypto.Hash
	digest    string
}

func (f *fetch) signed() bool { return f.entry.signature != "" }

// refusePlainHTTP refuses a build for which nothing would vouch.
func (f *fetch) refusePlainHTTP() error {
	vouching := f.at.image
	if f.at.sums != "" {
		vouching = f.at.sums
	}
	if f.signed() || strings.HasPrefix(strings.ToLower(vouching), "https:") {
		return nil
	}
	return fmt.Errorf("the image has no signature and could be tampered with over plain HTTP; use an https URL for %s", hostOf(vouching))
}

// prepare fetches and verifies all but the image. It returns the image's check, or nil if there is none.
func (f *fetch) prepare(ctx context.Context) (func(io.Reader) error, error) {
	if f.signed() {
		if err := f.fetchSigning(ctx); err != nil {
			return nil, err
		}
	}
	switch {
	case f.at.sums != "":
		return f.checkDigest, f.fetchDigest(ctx)
	case f.signed():
		return f.checkSignature, nil
	}
	return nil, nil
}

func (f *fetch) fetchSigning(ctx context.Context) error {
	file, err := download(ctx, f.fetcher, "the upstream signing key", f.at.keys, maxKeys, true)
	if err != nil {
		return err
	}
	f.keys = pinnedKeys(file, f.entry.fingerprints)
	if len(f.keys) == 0 {
		return fmt.Errorf("the key file on %s does not contain the key that the catalog trusts (%s); %s", hostOf(f.at.keys), strings.Join(f.entry.fingerprints, " or "), ifNewKey)
	}
	if f.entry.signature != inline {
		f.signature, err = download(ctx, f.fetcher, "the signature", f.at.signature, maxKeys, true)
	}
	return err
}

func (f *fetch) fetchDigest(ctx context.Context) error {
	list, err := download(ctx, f.fetcher, "the checksum list", f.at.sums, images.MaxSums, f.signed(), f.entry.redirects...)
	if err != nil {
		return err
	}
	name, file := fileOf(f.at.sums), fileOf(f.at.image)
	if f.entry.signature == inline {
		var ok bool
		list, f.signature, ok = splitInline(list)
		if !ok {
			return fmt.Errorf("%s should be signed, but has no signature", name)
		}
	}
	if f.signed() {
		f.signer, err = verify(name, bytes.NewReader(list), f.signature, f.keys)
		if err != nil {
			return err
		}
	}
	// Require the exact file name, because the distribution also signs the checksum lists of its other images.
	sums := slices.DeleteFunc(images.ParseSums(list), func(s images.Sum) bool { return path.Base(s.Name) != file })
	f.digest, err = sums.Find(file)
	if err != nil {
		return fmt.Errorf("%s does not contain a unique SHA-256 or SHA-512 checksum for %s", name, file)
	}
	f.hash = crypto.SHA256
	if len(f.digest) == 2*crypto.SHA512.Size() {
		f.hash = crypto.SHA512
	}
	return nil
}

func (f *fetch) checkDigest(image io.Reader) error {
	h := f.hash.New()
	if _, err := io.Copy(h, image); err != nil {
		return err
	}
	if hex.EncodeToString(h.Sum(nil)) != f.digest {
		return fmt.Errorf("the image does not match the %s checksum in %s", f.hash, fileOf(f.at.sums))
	}
	return nil
}

func (f *fetch) checkSignature(image io.Reader) (err error) {
	f.signer, err = verify("the image", image, f.signature, f.keys)
	return err
}

func (f *fetch) proof() Proof {
	p := Proof{URL: f.at.image}
	switch {
	case f.signed() && f.digest != "":
		p.Verified = fmt.Sprintf("the image's %s matches %s, which has a valid signature from key %s", f.hash, fileOf(f.at.sums), f.signer)
		p.Unverified = "whether this is the latest build (no index signature was checked)"
	case f.signed():
		p.Verified = fmt.Sprintf("the image has a valid signature from key %s", f.signer)
		p.Unverified = "whether this is the latest build (no index signature was checked)"
	case f.digest != "":
		p.Verified = fmt.Sprintf("the image's %s matches %s, downloaded over HTTPS from %s", f.hash, fileOf(f.at.sums), f.hostsOf(f.at.sums))
		p.Unverified = "authenticity: no signature was checked, so whoever controls the server could replace both the image and its checksum"
	default:
		p.Verified = "only that the image was downloaded over HTTPS from " + f.hostsOf(f.at.image)
		p.Unverified = "whether the image is authentic and intact (no signature or checksum was checked)"
	}
	return p
}

// hostsOf names the servers that a file may have come from if nothing verifies it.
func (f *fetch) hostsOf(address string) string {
	return strings.Join(append([]string{hostOf(address)}, f.entry.redirects...), " or ")
}

func fileOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return path.Base(u.Path)
}

// storeChecked lets check and store read the image together. The store sees its end only once check has
// accepted it.
func storeChecked(image io.Reader, size uint64, store Store, check func(io.Reader) error) error {
	toStore, fromCheck := io.Pipe()
	source := &tapped{from: image, to: fromCheck}
	verdict := make(chan error, 1)
	go func() {
		err := check(source)
		if source.err != nil {
			err = source.err // an image that was not read to its end is not thereby wrong
		}
		verdict <- err
		_ = fromCheck.CloseWithError(err) // never fails
	}()
	stored := store(toStore, size)
	select {
	case err := <-verdict:
		if err != nil {
			return err
		}
		return stored
	default:
	}
	// The store has given up early. The check ends at its next read, or when the caller closes the image.
	_ = toStore.Close()
	if stored == nil {
		return errors.New("the image was not read completely")
	}
	return stored
}

// tapped is io.TeeReader that remembers why it failed.
type tapped struct {
	from io.Reader
	to   io.Writer
	err  error
}

func (t *tapped) Read(p []byte) (int, error) {
	n, err := io.TeeReader(t.from, t.to).Read(p)
	if err != nil && err != io.EOF {
		t.err = err
	}
	return n, err
}

package trust

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// Identity is a node's id with the keys that prove it.
type Identity struct {
	Node    string // id
	Cluster string // id
	CA      *x509.Certificate
	Secret  Secret

	dir    string
	disk   disk
	key    *ecdsa.PrivateKey
	cert   atomic.Pointer[tls.Certificate]
	sealed []byte // of a cluster that is being made
}

// ErrDamaged says that an identity on disk cannot be used as it is.
var ErrDamaged = errors.New("this node's keys are unusable; restore its trust directory, or rejoin the cluster with an empty data directory")

// Load reads the identity in a data directory. It returns fs.ErrNotExist if there is none, and refuses
// one that is incomplete or accessible to other users.
func Load(dataDir string) (*Identity, error) { return disk{}.load(dataDir) }

func (d disk) load(dataDir string) (*Identity, error) {
	dir := filepath.Join(dataDir, dirName)
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read this node's keys: %w", err)
	}
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		err = fmt.Errorf("%s is accessible to other users (mode %04o) and may have been exposed; run chmod 700 on it", dir, info.Mode().Perm())
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	id, err := d.parse(dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return id, nil
}

func (d disk) parse(dir string) (*Identity, error) {
	id := &Identity{dir: dir, disk: d}
	cluster, err := readText(dir, clusterFile)
	if err != nil {
		return nil, err
	}
	secret, err := readText(dir, secretFile)
	if err != nil {
		return nil, err
	}
	if id.Secret, err = ParseSecret(secret); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, secretFile), err)
	}
	caDER, err := readPEM(dir, caFile, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	if id.CA, err = parseCA(caDER); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, caFile), err)
	}
	if id.key, err = readKey(dir, keyFile); err != nil {
		return nil, err
	}
	der, err := readPEM(dir, certFile, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	if err := id.take(der); err != nil {
		// Any of the three may be the damaged one.
		return nil, fmt.Errorf("%s cannot be used with %s and %s: %w",
			filepath.Join(dir, certFile), filepath.Join(dir, keyFile), filepath.Join(dir, caFile), err)
	}
	if id.Cluster != cluster {
		return nil, fmt.Errorf("%s specifies cluster %.80q, but the certificate is for cluster %s", filepath.Join(dir, clusterFile), cluster, id.Cluster)
	}
	if exists(filepath.Join(dir, sealedFile)) {
		if id.sealed, err = read(filepath.Join(dir, sealedFile)); err != nil {
			return nil, err
		}
	}
	return id, nil
}

// take adopts a certificate that matches the node's key and cluster. Its dates are ignored,
// because the node can renew it.
func (id *Identity) take(der []byte) error {
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	node, cluster, err := NodeOf(leaf)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AddCert(id.CA)
	undated := *leaf
	undated.NotBefore, undated.NotAfter = id.CA.NotBefore, id.CA.NotAfter
	if _, err := undated.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: undated.NotBefore, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}); err != nil {
		return err
	}
	if !id.key.PublicKey.Equal(leaf.PublicKey) {
		return fmt.Errorf("the certificate for node %s does not match this node's key", node)
	}
	if id.Node == "" {
		id.Node, id.Cluster = node, cluster
	}
	if node != id.Node || cluster != id.Cluster {
		return fmt.Errorf("the certificate is for node %s in cluster %s, but this is node %s in cluster %s", node, cluster, id.Node, id.Cluster)
	}
	id.cert.Store(&tls.Certificate{Certificate: [][]byte{der, id.CA.Raw}, PrivateKey: id.key, Leaf: leaf})
	return nil
}

// Certificate returns the node's certificate followed by the CA's. It changes on renewal.
func (id *Identity) Certificate() *tls.Certificate { return id.cert.Load() }

// Due says whether it is time to renew the certificate. One that begins in the future was issued
// while the clock was ahead.
func (id *Identity) Due(now time.Time) bool {
	leaf := id.Certificate().Leaf
	return now.After(leaf.NotBefore.Add(backdated+renewAfter)) || now.After(leaf.NotAfter) || now.Before(leaf.NotBefore)
}

// CheckClock refuses a time outside the life of the CA. Nobody would accept a certificate issued then.
func (id *Identity) CheckClock(now time.Time) error {
	if now.Before(id.CA.NotBefore) || now.After(id.CA.NotAfter) {
		return fmt.Errorf("the system time is %s, but the cluster CA is valid only from %s to %s",
			now.UTC().Format(time.DateOnly), id.CA.NotBefore.Format(time.DateOnly), id.CA.NotAfter.Format(time.DateOnly))
	}
	return nil
}

// Renew issues the node a new certificate. Any node can do so: it has the secret, and the log has the
// CA's certificate and encrypted key. The node's key stays, since its id derives from it.
func (id *Identity) Renew(caDER, sealed []byte, now time.Time) error {
	if !bytes.Equal(caDER, id.CA.Raw) {
		return errors.New("cannot renew the certificate: this node's CA does not match the CA in the Raft log")
	}
	if err := id.CheckClock(now); err != nil {
		return err
	}
	ca, err := OpenCA(id.Cluster, caDER, sealed, id.Secret)
	if err != nil {
		return err
	}
	der, err := ca.sign(id.Node, &id.key.PublicKey, now)
	if err != nil {
		return err
	}
	if err := id.disk.write(filepath.Join(id.dir, certFile), encodePEM("CERTIFICATE", der)); err != nil {
		return fmt.Errorf("cannot save the new certificate: %w", err)
	}
	return id.take(der)
}

func readText(dir, name string) (string, error) {
	b, err := read(filepath.Join(dir, name))
	return strings.TrimSuffix(string(b), "\n"), err
}

func readPEM(dir, name, kind string) ([]byte, error) {
	b, err := read(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	der, err := decodePEM(kind, b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
	}
	return der, nil
}

func readKey(dir, name string) (*ecdsa.PrivateKey, error) {
	der, err := readPEM(dir, name, "PRIVATE KEY")
	if err != nil {
		return nil, err
	}
	parsed, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s does not contain an ECDSA key", filepath.Join(dir, name))
	}
	return key, nil
}

package trust

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The dashboard's certificate and key, stored beside the identity.
const (
	peopleCertFile = "people.pem"
	peopleKeyFile  = "people.key"
)

// ForPeople returns the dashboard's certificate for the given names and addresses, signed by the
// cluster's CA. Peers do not accept it as a node certificate. The stored one is reused while it covers
// all hosts, so that users need not trust a new one after every start.
func (id *Identity) ForPeople(caDER, sealed []byte, hosts []string, now time.Time) (*tls.Certificate, error) {
	if kept, err := id.keptForPeople(); err == nil && covers(kept.Leaf, hosts) {
		fresh := now.After(kept.Leaf.NotBefore) && now.Before(kept.Leaf.NotBefore.Add(backdated+renewAfter))
		if fresh || id.CheckClock(now) != nil {
			return kept, nil
		}
	}
	ca, err := OpenCA(id.Cluster, caDER, sealed, id.Secret)
	if err != nil {
		return nil, err
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	der, err := ca.signHosts(id.Node, hosts, &key.PublicKey, now)
	if err != nil {
		return nil, err
	}
	err = errors.Join(id.disk.write(filepath.Join(id.dir, peopleKeyFile), keyPEM),
		id.disk.write(filepath.Join(id.dir, peopleCertFile), encodePEM("CERTIFICATE", der)))
	if err != nil {
		return nil, fmt.Errorf("cannot save the dashboard certificate: %w", err)
	}
	return id.keptForPeople()
}

func (id *Identity) keptForPeople() (*tls.Certificate, error) {
	der, err := readPEM(id.dir, peopleCertFile, "CERTIFICATE")
	if err != nil {
		return nil, err
	}
	key, err := readKey(id.dir, peopleKeyFile)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("cannot read the dashboard certificate: %w", err)
	}
	if !key.PublicKey.Equal(leaf.PublicKey) || leaf.CheckSignatureFrom(id.CA) != nil {
		return nil, errors.New("the dashboard certificate does not belong to this node")
	}
	return &tls.Certificate{Certificate: [][]byte{der, id.CA.Raw}, PrivateKey: key, Leaf: leaf}, nil
}

func covers(cert *x509.Certificate, hosts []string) bool {
	return !slices.ContainsFunc(hosts, func(h string) bool { return cert.VerifyHostname(h) != nil })
}

// signHosts certifies a key for names and addresses by which people reach a node.
func (c *CA) signHosts(node string, hosts []string, key *ecdsa.PublicKey, now time.Time) ([]byte, error) {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "LPMOS dashboard of node " + node},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, h := range hosts {
		if strings.HasSuffix(strings.ToLower(h), nameSuffix) {
			return nil, fmt.Errorf("cannot create the dashboard certificate: the name %s is reserved for nodes", h)
		}
		if ip, err := netip.ParseAddr(h); err == nil {
			template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
		} else {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	return c.certify(template, key, now)
}

package appliance

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Firmware is sent to the certificate's address, or else to its first name that denotes a single host.
func TestFirmwareIsSentToANameInTheCertificate(t *testing.T) {
	t.Parallel()
	at := netip.MustParseAddr("10.0.0.1")
	node := consensustest.Node(t)
	clusters := &httpsBoot{member: &cluster.Member{Node: node}}
	consensustest.Propose[any](t, node, fleet.PutCluster{Cluster: fleet.Cluster{ID: "c1"}})
	consensustest.Propose[any](t, node, fleet.RaiseLevel{Level: fleet.Level})
	if got := clusters.host(at); got != "" {
		t.Errorf("while there is no certificate it is sent to %q", got)
	}
	consensustest.Propose[any](t, node, fleet.PutFirmwareKey{ClusterID: "c1", Cert: []byte{1}, Sealed: []byte{1}})
	if got := clusters.host(at); got != "10.0.0.1" {
		t.Errorf("with the cluster's certificate it is sent to %q", got)
	}
	for _, c := range []struct {
		names []string
		ips   []net.IP
		want  string
	}{
		{[]string{"boot.example"}, []net.IP{net.IPv4(10, 0, 0, 1)}, "10.0.0.1"},
		{[]string{"*.rack.example", "boot.example", "other.example"}, []net.IP{net.IPv4(10, 0, 0, 2)}, "boot.example"},
		{[]string{"*.rack.example"}, nil, "10.0.0.1"},
	} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		self := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: c.names, IPAddresses: c.ips}
		der, err := x509.CreateCertificate(rand.Reader, self, self, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		secret, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		given := &dashboardCert{certFile: filepath.Join(t.TempDir(), "cert"), keyFile: filepath.Join(t.TempDir(), "key")}
		for path, block := range map[string]*pem.Block{given.certFile: {Type: "CERTIFICATE", Bytes: der}, given.keyFile: {Type: "PRIVATE KEY", Bytes: secret}} {
			if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := (&httpsBoot{given: given}).host(at); got != c.want {
			t.Errorf("with one for %v and %v it is sent to %q, want %q", c.names, c.ips, got, c.want)
		}
	}
}

package peernet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
)

// ErrOtherCluster means that the other end is a node of another cluster.
var ErrOtherCluster = errors.New("the peer belongs to another cluster")

// OtherClusterError is an ErrOtherCluster with what the other end claims to be.
type OtherClusterError struct{ Node, Cluster string }

func (e OtherClusterError) Unwrap() error { return ErrOtherCluster }
func (e OtherClusterError) Error() string {
	return fmt.Sprintf("%v: it is node %s of cluster %s", ErrOtherCluster, e.Node, e.Cluster)
}

// serverConfig lets members in by their certificate, and new nodes without one
// where they can do nothing but join.
func (t *TLS) serverConfig() *tls.Config {
	members := t.baseConfig()
	members.NextProtos = []string{string(KindRaft), string(KindCall)}
	members.ClientAuth = tls.RequireAnyClientCert // proven checks it
	members.VerifyConnection = func(cs tls.ConnectionState) error {
		return t.proven(cs, x509.ExtKeyUsageClientAuth)
	}
	newcomers := t.baseConfig()
	newcomers.NextProtos = []string{string(KindJoin)}
	members.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Equal(hello.SupportedProtos, newcomers.NextProtos) {
			return newcomers, nil
		}
		return nil, nil
	}
	return members
}

func (t *TLS) clientConfig(kind Kind) *tls.Config {
	c := t.baseConfig()
	c.NextProtos = []string{string(kind)}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.cfg.Certificate(), nil }
	// The library checks a name, and which node answers is not known before; proven
	// checks the certificate instead.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(cs tls.ConnectionState) error { return t.proven(cs, x509.ExtKeyUsageServerAuth) }
	return c
}

func (t *TLS) baseConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Time: t.cfg.Now,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return t.cfg.Certificate(), nil },
		// No resumption: every connection shows its certificate.
		SessionTicketsDisabled: true,
	}
}

// proven says whether the other end has shown a certificate of a node of this
// cluster, and has spoken a protocol of nodes.
func (t *TLS) proven(cs tls.ConnectionState, usage x509.ExtKeyUsage) error {
	if kind := Kind(cs.NegotiatedProtocol); kind != KindRaft && kind != KindCall {
		return errors.New("the peer did not negotiate a protocol")
	}
	leaf := cs.PeerCertificates[0]
	node, cluster, err := t.cfg.NodeOf(leaf)
	if err != nil {
		return err
	}
	if cluster != t.cfg.Cluster {
		return fmt.Errorf("%w, and this is cluster %s", OtherClusterError{node, cluster}, t.cfg.Cluster)
	}
	// Dates are ignored. Every node can sign certificates, so expiry would keep out only honest nodes
	// with a wrong clock. What revokes a node is its removal from the members.
	undated := *leaf
	undated.NotBefore, undated.NotAfter = t.cfg.CA.NotBefore, t.cfg.CA.NotAfter
	_, err = undated.Verify(x509.VerifyOptions{Roots: t.roots, CurrentTime: undated.NotBefore, KeyUsages: []x509.ExtKeyUsage{usage}})
	var unknown x509.UnknownAuthorityError
	switch {
	case errors.As(err, &unknown):
		return fmt.Errorf("the peer belongs to another cluster: it claims to be node %s, but its certificate was not signed by this cluster", node)
	case err != nil:
		return fmt.Errorf("the certificate of node %s is invalid: %w", node, err)
	}
	return nil
}

// handshakeError says in words what went wrong in a handshake.
func handshakeError(err error) error {
	var noTLS tls.RecordHeaderError
	var network *net.OpError
	switch {
	case errors.As(err, &noTLS):
		return errors.New("the peer does not use TLS: it is not an LPMOS node, or this is not its cluster address")
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the TLS handshake timed out after %s", handshakeLimit)
	case errors.Is(err, io.EOF):
		return errors.New("the peer closed the connection during the TLS handshake")
	case errors.Is(err, net.ErrClosed):
		return errors.New("a slow TLS handshake was dropped because other connections were waiting")
	case errors.As(err, &network) && network.Op == "remote error": // an alert
		return fmt.Errorf("the peer rejected the connection (%w); see its log for the reason", network.Err)
	}
	return err
}

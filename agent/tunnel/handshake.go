package tunnel

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"strings"
	"time"
)

// Each end derives both ends' Ed25519 keys from the secret, and accepts only the other's in a mutual TLS handshake.
// No clock is involved.
//
// A TLS server speaks before its client is authenticated. So that strangers get no byte, the relay's ClientHello has
// a token in place of a server name: a nonce and its HMAC. A token works once, and earns only the handshake.

const (
	handshakeTime = 30 * time.Second
	// protocolName is negotiated with ALPN, so that a later release can offer another beside it.
	protocolName = "lpmos-tunnel/1"

	roleAgent = "agent"
	roleRelay = "relay"
)

var errWrongKey = errors.New("the peer's relay key does not match this install")

func derive(secret, purpose string) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	_, _ = mac.Write([]byte("lpmos tunnel " + purpose)) // never fails
	return mac.Sum(nil)
}

func tokenFor(secret, nonce string) string {
	return nonce + "." + hex.EncodeToString(derive(secret, "token "+nonce)[:16])
}

func isToken(secret, token string) bool {
	nonce, _, _ := strings.Cut(token, ".")
	return hmac.Equal([]byte(token), []byte(tokenFor(secret, nonce)))
}

// tlsConfig puts the addresses into the certificate, where the peer finds them before any stream is opened.
func tlsConfig(secret, role, peerRole string, addresses ...net.IP) (*tls.Config, error) {
	if secret == "" {
		return nil, errors.New("the relay key is empty")
	}
	key := ed25519.NewKeyFromSeed(derive(secret, role))
	peer := ed25519.NewKeyFromSeed(derive(secret, peerRole)).Public().(ed25519.PublicKey)
	template := &x509.Certificate{IPAddresses: addresses}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		NextProtos:                  []string{protocolName},
		Certificates:                []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // there is no CA; VerifyConnection compares the key itself
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 || !peer.Equal(state.PeerCertificates[0].PublicKey) {
				return errWrongKey
			}
			return nil
		},
	}, nil
}

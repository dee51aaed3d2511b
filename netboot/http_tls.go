package netboot

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// HTTPS boot (UEFI specification, section 24.7). Firmware checks the certificate against
// what was enrolled in it, and the name in it against the URL.

// secure reports whether firmware that boots over HTTP is told to come over HTTPS.
func (r *responder) secure() bool { return r.httpsHost != nil && r.httpsHost(r.link.addr) != "" }

// secureURL is the URL of what firmware that boots over HTTPS is to load.
func (r *responder) secureURL(name string) string {
	return "https://" + r.httpsHost(r.link.addr) + pxe.BootPath + name
}

// secureFile is what that is, with iPXE as loader. The agent comes whole. iPXE, which does
// everything else, asks for its script in the clear again.
func (r *responder) secureFile(mac string, action pxe.Action, loader string, addr netip.Addr) string {
	switch {
	case action == pxe.BootLocal:
		return pxe.LoaderNone // firmware goes on to its disk sooner than by way of iPXE
	case action == pxe.BootAgent && r.files.has(pxe.FileStub):
		return unified{}.name(r.paths.new(mac, addr), mac)
	}
	return loader
}

// bootHTTPS serves what firmware loads over HTTPS, and nothing that other programs ask for.
type bootHTTPS struct {
	*bootHTTP
	bootPort int  // of the node, without TLS
	signed   bool // whether all machines are given signed loaders
}

// ServeHTTP answers GET and HEAD for loaders and the agent.
func (h *bootHTTPS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, ok := strings.CutPrefix(r.URL.Path, pxe.BootPath)
	path, mac, agent := unified{}.asks(name)
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are served here", http.StatusMethodNotAllowed)
	case ok && agent && h.scripts.paths.wellFormed(path):
		h.agent(w, r, scriptRequest{node: netip.AddrPortFrom(nodeAddr(r).Addr(), uint16(h.bootPort)), from: peer(r), path: path, mac: mac, platform: "efi"})
	case ok && pxe.IsLoader(name) && h.getsLoader(r.Context(), peer(r)): // people's own among them
		h.bootHTTP.ServeHTTP(w, r)
	default:
		h.stats.add("https.not found")
		http.NotFound(w, r)
	}
}

// getsLoader says whether the machine at an address is given a loader, which asks for all
// else without TLS. Firmware starts what it gets from here, whoever named that to it by DHCP:
// so no loader is to be had by who would get the agent whole.
func (h *bootHTTPS) getsLoader(ctx context.Context, from netip.Addr) bool {
	mac := h.events.MACAt(from)
	switch d := h.scripts.fleet.Decide(ctx, Machine{MAC: mac, Addr: from}); d.Action {
	case pxe.BootHold, pxe.BootProfile:
		return true
	case pxe.BootAgent:
		return d.SecureBoot || h.signed || h.scripts.loaders.signed(mac) || !h.files.has(pxe.FileStub)
	}
	return false
}

// FirmwareTLS is how firmware is spoken to. EDK2 as Debian 12 has it (2022.11) offers TLS 1.2
// and nothing with elliptic curves: the key of the session goes under the certificate's own,
// which has to be of RSA. cert is asked for the certificate at every connection.
func (s *Server) FirmwareTLS(cert func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, GetCertificate: cert, SessionTicketsDisabled: true,
		CipherSuites: []uint16{
			tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
			tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
			tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
		},
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			s.recordHello(hello.Conn.RemoteAddr().String())
			return nil, nil
		},
	}
}

// recordHello tells that a machine's firmware begins with TLS: what it says next shows whether
// it believes the certificate.
func (s *Server) recordHello(from string) {
	at, err := netip.ParseAddrPort(from)
	if err != nil {
		return
	}
	s.events.Add(event.Event{At: s.cfg.Now(), MAC: s.events.MACAt(at.Addr()), Kind: event.KindHTTP, Addr: at.Addr(), Step: event.StepHello, Text: "connected over HTTPS and was sent the certificate"})
}

// agent gives a machine the agent whole, if it is to start that. Firmware asks for the size
// first, which is the same for all, and gives up when nothing comes for five seconds: so
// nobody waits for a turn.
func (h *bootHTTPS) agent(w http.ResponseWriter, r *http.Request, ask scriptRequest) {
	words, served := "", func() {}
	if r.Method == http.MethodGet {
		var ok bool
		if words, served, ok = h.scripts.of(r.Context(), unified{}, ask); !ok || words == "" {
			http.NotFound(w, r)
			return
		}
	}
	image, err := h.files.agentImage(words)
	if err != nil {
		h.stats.add("https.no agent")
		h.log.Warn("cannot serve the agent over HTTPS; the firmware will try its next boot entry", "mac", ask.mac, "reason", err)
		http.NotFound(w, r)
		return
	}
	h.stats.add("https.agent")
	w.Header().Set("Content-Type", "application/efi")
	w.Header().Set("Cache-Control", "no-store")
	if served != nil && r.Method == http.MethodGet {
		h.served(served)
	}
	end := http.NewResponseController(w)
	_ = end.SetWriteDeadline(time.Now().Add(h.within(image.size))) // a writer without is no connection
	h.watched(w, r, pxe.FileAgent, "", image.size, func(w http.ResponseWriter) {
		http.ServeContent(w, r, "", time.Time{}, image.reader())
	})
	_ = end.SetWriteDeadline(time.Time{})
}

// agentDisplayName is the URL of a machine's own agent without the path of its boot.
func agentDisplayName(url string) string {
	at := strings.Index(url, pxe.BootPath)
	return fmt.Sprintf("%s%s%s", url[:at], pxe.BootPath, pxe.FileAgent)
}

// certX509 is the GUID of what a signature list holds here, EFI_CERT_X509_GUID, as it lies
// in memory.
var certX509 = [16]byte{0xa1, 0x59, 0xc0, 0xa5, 0xe4, 0x94, 0xa7, 0x4a, 0x87, 0xb5, 0xab, 0x15, 0x5c, 0x2b, 0xf0, 0x72}

// SignatureList is a certificate as EDK2 keeps those that it believes, in the variable
// TlsCaCertificate (UEFI specification, section 32.4.1).
func SignatureList(der []byte) []byte {
	const header, owner = 28, 16 // nobody owns it: zeros
	b := append([]byte(nil), certX509[:]...)
	for _, n := range []int{header + owner + len(der), 0, owner + len(der)} { // of the list, of a header of its own, of each entry
		b = binary.LittleEndian.AppendUint32(b, uint32(n))
	}
	return append(append(b, make([]byte, owner)...), der...)
}

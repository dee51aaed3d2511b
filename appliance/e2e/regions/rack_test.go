package regions

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
)

// Every address of a site's networks answers, so whatever goes to the wrong site meets a decoy there. Requests name
// their machine, by which the decoy knows that it was not meant.

const (
	readyURL  = "http://{address}:8080/ready/{name}"
	bmcSecret = "the same secret at every site"
)

func (w *world) serveRack(s *site) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /power", func(rw http.ResponseWriter, r *http.Request) { w.answerPower(s, rw, r) })
	mux.HandleFunc("GET /ready/{name}", func(_ http.ResponseWriter, r *http.Request) {
		m := w.machineWhere(func(m *machine) bool { return m.name == r.PathValue("name") })
		if m != nil && m.checkSite(s, "a health check") {
			w.count(probed)
		}
	})
	s.rack = newListener(netip.AddrPortFrom(s.bmcs.Addr(), 80))
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(s.rack) }() // it ends with Close
	w.t.Cleanup(func() { _ = server.Close() })
}

func (w *world) machineWhere(matches func(*machine) bool) *machine {
	i := slices.IndexFunc(w.machines, matches)
	if i < 0 {
		w.fail("a rack got a request for a machine that does not exist")
		return nil
	}
	return w.machines[i]
}

// answerPower is a BMC that speaks the protocol of power webhooks.
func (w *world) answerPower(s *site, rw http.ResponseWriter, r *http.Request) {
	var request struct {
		Action  string
		Machine struct{ MACs []string }
	}
	if json.NewDecoder(r.Body).Decode(&request) != nil {
		return // the connection broke
	}
	m := w.machineWhere(func(m *machine) bool { return slices.Contains(request.Machine.MACs, m.mac.String()) })
	if m != nil && m.site != s && request.Action == "status" && (w.layout.hidesSites() || m.isSiteHidden()) {
		w.count(decoyIdentified)
		answerSigned(rw, r, map[string]string{"result": "ok", "power": onOff(m.isOn()), "serial": "SN-decoy"})
		return
	}
	if m == nil || !m.checkSite(s, "the power request "+request.Action) {
		return
	}
	switch request.Action {
	case "on", "off", "shutdown":
		m.switchPower(request.Action == "on")
	case "netboot":
		w.locked(func() { m.netbootNext = true })
	}
	answer := map[string]string{"result": "ok", "power": onOff(m.isOn())}
	if m.identified {
		answer["serial"] = m.serial
	}
	answerSigned(rw, r, answer)
}

func answerSigned(rw http.ResponseWriter, r *http.Request, answer map[string]string) {
	body, _ := json.Marshal(answer) // strings always can be
	signature := hmac.New(sha256.New, []byte(bmcSecret))
	_, _ = fmt.Fprintf(signature, "%s_answer.%s.%s", r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
	rw.Header().Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(signature.Sum(nil)))
	_, _ = rw.Write(body) // the node asks again
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

func (m *machine) switchPower(on bool) {
	m.say("    %s is switched %s", m.name, onOff(on))
	m.locked(func() { m.switches++ })
	if on {
		m.powerOn()
	} else {
		m.turnOff()
	}
}

// wakeConn is a UDP socket, on which nodes send only Wake-on-LAN packets.
type wakeConn struct {
	net.Conn // nothing arrives on it
	p        *process
}

func (p *process) dialDatagrams(to netip.AddrPort) (net.Conn, error) {
	silent, _ := newConnPair(netip.AddrPortFrom(hostIn(p.site.boot, p.host), 1024), to, lanLink)
	return wakeConn{silent, p}, nil
}

func (c wakeConn) Write(packet []byte) (int, error) {
	var crashed bool
	c.p.locked(func() { crashed = c.p.crashed })
	if crashed {
		return 0, syscall.ENETDOWN
	}
	m := c.p.machineWhere(func(m *machine) bool { return bytes.HasSuffix(packet, m.mac) })
	if m != nil && m.site != c.p.site && m.isSiteHidden() {
		return len(packet), nil // it names the machine's MAC, so it wakes no other
	}
	if m != nil && m.checkSite(c.p.site, "a Wake-on-LAN packet") && !m.isOn() {
		m.switchPower(true)
		m.count(woken)
	}
	return len(packet), nil
}

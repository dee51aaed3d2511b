package released

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
)

// exchange is a request of the release's agent and the answer that it accepted.
type exchange struct {
	Seed    []byte // of the agent's key
	Request string
	Status  int
	Answer  []byte
}

// One agent is waiting with an approved task when its node is upgraded, and then installs.
// Another has just netbooted and reports for the first time.
func TestARunningAgentCarriesOn(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		for name, c := range map[string]struct{ level, skip int }{
			"beside older nodes":      {fleet.OldestLevel, 0},
			"at the newest level":     {fleet.Level, 0},
			"without reporting again": {fleet.Level, 1},
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				dir := r.unpack(t)
				node := open(t, dir+"/data/raft")
				_, err := node.Propose(t.Context(), fleet.RaiseLevel{Level: c.level})
				check(t, err)
				server := serve(t, dir+"/data", node)
				var conversation []exchange
				check(t, json.Unmarshal(read(t, dir+"/agent.json"), &conversation))
				for _, e := range conversation[c.skip:] {
					e.replay(t, server)
				}
				if s := stateOf(node); s.Task("t9").Status != wire.StatusCompleted || len(s.Machines()) != r.machines+1 {
					t.Errorf("%v and %d machines; want it completed, and %d", s.Task("t9"), len(s.Machines()), r.machines+1)
				}
			})
		}
	})
}

type noPeers struct{ images.Fleet }

func (noPeers) Peers() []images.Peer { return nil }

// serve answers agents with the directory's keys and images. A whole node would need a network
// interface for that, and would find the approval expired.
func serve(t *testing.T, dir string, node *consensus.Node) *httptest.Server {
	id, err := trust.Load(dir)
	check(t, err)
	c := stateOf(node).Cluster()
	key, err := trust.OpenGrantKey(c.ID, c.CACert, c.GrantCert, c.GrantSealed, id.Secret)
	check(t, err)
	store, err := images.OpenStore(dir+"/images", images.StoreOptions{Log: quiet})
	check(t, err)
	replica := images.NewReplicator(images.ReplicatorOptions{Store: store, Fleet: noPeers{}})
	service := agents.New(agents.Config{
		Cluster: node, Scheduler: images.NewScheduler(replica), Region: "dc1", Now: then, Logger: quiet,
		ReleaseAfter: time.Hour, PollHold: 10 * time.Millisecond,
		Sign: func(g wire.Grant) (wire.SignedGrant, error) {
			payload, err := json.Marshal(g)
			return key.Sign(payload), err
		},
		Claim: func(code string) (agents.Claim, error) {
			c, err := id.Claims().Parse(code)
			return agents.Claim{ID: c.ID, MAC: net.HardwareAddr(c.MAC[:]).String(), IP: c.IP, Expires: c.Expires}, err
		},
	})
	mux := http.NewServeMux()
	mux.Handle("/chunk/", replica.Handler())
	mux.Handle(agents.ManifestRoute, service.Manifests(replica.Handler()))
	mux.Handle("/api/", service.Handler())
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	return server
}

// varying matches what differs between two correct answers. The signed grant is compared decoded.
var varying = regexp.MustCompile(`(report\.machine_id|\.reason|\.nodes|\.fetch\.url|\.phone_home|plan\.(notes|warnings|findings\.(text|way_on))|signed_grant\.(payload|signature))$`)

// replay sends the request and checks the answer. A signature is bound to its connection, so it
// is made again here, spelled out as the release does it rather than with package wire.
func (e exchange) replay(t *testing.T, server *httptest.Server) {
	conn, err := tls.Dial("tcp", server.Listener.Addr().String(), server.Client().Transport.(*http.Transport).TLSClientConfig)
	check(t, err)
	defer conn.Close()
	check(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	session := conn.ConnectionState()
	exported, err := session.ExportKeyingMaterial("EXPORTER-lpmos-agent", nil, 32)
	check(t, err)
	route, _, _ := strings.Cut(e.Request, " HTTP/1.1")
	_, body, _ := strings.Cut(e.Request, "\r\n\r\n")
	signature := ed25519.Sign(ed25519.NewKeyFromSeed(e.Seed), fmt.Appendf(nil, "lpmos agent 1\n%s\n%s\n%s", exported, route, sha256.Sum256([]byte(body))))
	request := regexp.MustCompile(`Lpmos-Signature: \S+`).ReplaceAllString(e.Request, "Lpmos-Signature: "+base64.RawURLEncoding.EncodeToString(signature))
	_, err = io.WriteString(conn, request)
	check(t, err)

	var res *http.Response
	for replies := bufio.NewReader(conn); res == nil || res.StatusCode < 200; {
		res, err = http.ReadResponse(replies, nil)
		check(t, err)
	}
	answer, err := io.ReadAll(res.Body)
	check(t, err)
	if res.StatusCode != e.Status || !json.Valid(e.Answer) && !bytes.Equal(answer, e.Answer) {
		t.Fatalf("%s: %d %q, want %d %q", route, res.StatusCode, answer, e.Status, e.Answer)
	}
	if json.Valid(e.Answer) {
		kept(t, route, decode(t, e.Answer), decode(t, answer), varying)
		kept(t, "grant", grantOf(t, e.Answer), grantOf(t, answer), varying)
	}
}

// grantOf returns the grant in an answer, if there is one, after checking its signature.
func grantOf(t *testing.T, answer []byte) any {
	var v struct {
		Grant *struct{ Payload, Signature, Certificate []byte } `json:"signed_grant"`
	}
	check(t, json.Unmarshal(answer, &v))
	if v.Grant == nil {
		return nil
	}
	cert, err := x509.ParseCertificate(v.Grant.Certificate)
	check(t, err)
	check(t, cert.CheckSignature(x509.PureEd25519, append([]byte("lpmos grant 1\n"), v.Grant.Payload...), v.Grant.Signature))
	return decode(t, v.Grant.Payload)
}

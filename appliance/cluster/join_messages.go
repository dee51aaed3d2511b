package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/lpmos/lpmos/appliance/trust"
)

// Joining is one POST over TLS in which only the admitting node is authenticated. Fields may be added.

const (
	joinPath    = "/join"
	maxJoinBody = 32 << 10
)

type joinRequest struct {
	Token   string    `json:"token"` // id
	Secret  string    `json:"secret"`
	Name    string    `json:"name"`
	Region  string    `json:"region"`
	Version string    `json:"version"`
	Level   int       `json:"level"` // see fleet.Level
	Address string    `json:"cluster_address"`
	Request []byte    `json:"csr"` // DER; the node's id is made from its key
	Time    time.Time `json:"time"`
	AnyName bool      `json:"any_name,omitempty"` // if Name is taken, another will do
}

type joinAnswer struct {
	CA          []byte   `json:"ca"`   // DER
	Certificate []byte   `json:"cert"` // DER
	Secret      string   `json:"secret"`
	Nodes       []string `json:"nodes"`             // cluster addresses of those that are in already
	Name        string   `json:"name,omitempty"`    // of the new node
	Warning     string   `json:"warning,omitempty"` // for the person who adds it
}

// String keeps the secret out of logs and messages; so do the others.
func (r joinRequest) String() string   { return "request of " + r.Name + " to join" }
func (r joinRequest) GoString() string { return r.String() }
func (joinAnswer) String() string      { return "join response" }
func (a joinAnswer) GoString() string  { return a.String() }

type joinRefusal struct {
	Error string `json:"error"`
}

// joiningNode is a validated request.
type joiningNode struct {
	joinRequest
	request trust.Request
}

// parseJoin reads what an unknown client sent.
func parseJoin(body []byte) (joiningNode, error) {
	var n joiningNode
	if err := json.Unmarshal(body, &n.joinRequest); err != nil {
		return n, errors.New("invalid join request; check that both nodes run the same version")
	}
	for _, f := range []struct{ what, text string }{
		{"token", n.Token}, {"secret", n.Secret}, {"name", n.Name}, {"region", n.Region}, {"version", n.Version}, {"cluster address", n.Address},
	} {
		switch {
		case f.text == "":
			return n, fmt.Errorf("the join request is missing the %s", f.what)
		case len(f.text) > 255 || strings.ContainsFunc(f.text, func(r rune) bool { return !unicode.IsPrint(r) }):
			return n, fmt.Errorf("the node's %s is too long or contains unprintable characters", f.what)
		}
	}
	var err error
	n.request, err = trust.ParseRequest(n.Request)
	return n, err
}

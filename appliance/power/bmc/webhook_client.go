package bmc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// minHookKey is in bytes. Whoever sees one request can try to guess the secret offline.
	minHookKey    = 16
	maxHookAnswer = 64 << 10

	hintReceiver = "Check the webhook receiver's log."
)

// hookClient exchanges signed messages with a receiver.
type hookClient struct {
	target   Target
	patience patience
	url      url.URL
	key      []byte
	http     *http.Transport // used without a Client, so that no redirect is followed
	pin      atomic.Pointer[string]
}

func newHookClient(t Target, p patience) (*hookClient, error) {
	key, err := hookKey(t.Password)
	if err != nil {
		return nil, err
	}
	addr := t.addrPort(t.Protocol)
	host := net.JoinHostPort(cmp.Or(t.Host, addr.Addr().String()), strconv.Itoa(int(addr.Port())))
	c := &hookClient{target: t, patience: p, key: key,
		url: url.URL{Scheme: strings.TrimPrefix(t.Protocol, "webhook+"), Host: host, Path: cmp.Or(t.Path, "/")}}
	if t.Pin != "" {
		c.pin.Store(&t.Pin)
	}
	c.http = &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { // the name is not resolved again
			ctx, cancel := context.WithTimeout(ctx, p.contact)
			defer cancel()
			return t.Dial.dial(ctx, "tcp", addr)
		},
		TLSClientConfig:        &tls.Config{InsecureSkipVerify: true, VerifyConnection: c.checkPin}, // the pin decides
		TLSHandshakeTimeout:    p.contact,
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHookAnswer,
	}
	return c, nil
}

// hookKey decodes a secret in the form of Standard Webhooks, and takes any other as it is.
func hookKey(secret string) ([]byte, error) {
	key := []byte(secret)
	if encoded, ok := strings.CutPrefix(secret, "whsec_"); ok {
		var err error
		key, err = base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			return nil, errOddSecret("is not valid base64 after the whsec_ prefix")
		}
	}
	if len(key) < minHookKey {
		return nil, errOddSecret(fmt.Sprintf("is shorter than %d bytes", minHookKey))
	}
	return key, nil
}

func errOddSecret(fault string) error {
	return &Error{Kind: fleet.ProblemSetup, Text: "the webhook secret " + fault,
		Hint: "Generate a secret with openssl rand -hex 32, configure it on the receiver, and set it as the BMC password."}
}

func (c *hookClient) checkPin(state tls.ConnectionState) error {
	sum := sha256.Sum256(state.PeerCertificates[0].RawSubjectPublicKeyInfo)
	seen := hex.EncodeToString(sum[:])
	c.pin.CompareAndSwap(nil, &seen)
	if c.pinned() == seen {
		return nil
	}
	return &Error{Kind: KindCertificate, Text: "the webhook receiver's certificate changed, so the request was not sent", Pin: seen,
		Hint: "If the receiver has a new key, an admin can trust it. Otherwise, check whether another device is using the address."}
}

func (c *hookClient) pinned() string {
	if pin := c.pin.Load(); pin != nil {
		return *pin
	}
	return ""
}

// sign follows Standard Webhooks 1.0.0, as the webhooks for changes do.
func sign(key []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// post sends one request. With an error, the answer is empty.
func (c *hookClient) post(ctx context.Context, request hookRequest) (hookAnswer, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return hookAnswer{}, err
	}
	id, now := "pwr_"+rand.Text(), strconv.FormatInt(time.Now().Unix(), 10)
	header := http.Header{"Content-Type": {"application/json"}, "User-Agent": {"lpmos"},
		"Webhook-Id": {id}, "Webhook-Timestamp": {now}, "Webhook-Signature": {sign(c.key, id, now, body)}}
	resp, body, err := c.exchange(ctx, header, body)
	switch {
	case ctx.Err() != nil:
		return hookAnswer{}, ctx.Err()
	case KindOf(err) != "":
		return hookAnswer{}, err
	case err != nil: // its text has the address
		return hookAnswer{}, &Error{Kind: KindUnreachable, Text: "the webhook receiver is not responding over " + strings.ToUpper(c.url.Scheme),
			Hint: "Check that the receiver is running and reachable from the nodes, and that the URL scheme and port are correct."}
	case resp.StatusCode != http.StatusOK:
		return hookAnswer{}, c.explainStatus(resp.StatusCode, body)
	}

	// The id ties the answer to this request, and the suffix keeps the request from passing for its own answer.
	signatures := resp.Header.Get("Webhook-Signature")
	needsSignature := c.url.Scheme == "http" || signatures != ""
	if needsSignature && !hasSignature(signatures, sign(c.key, id+"_answer", now, body)) {
		return hookAnswer{}, &Error{Kind: KindRefused, Text: "the receiver's response is not signed with the webhook secret",
			Hint: "Check that the receiver uses the same secret and signs its responses. If it does, check whether another device is using the address."}
	}
	return parseHookAnswer(body)
}

func (c *hookClient) exchange(ctx context.Context, header http.Header, body []byte) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience.answer)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url.String(), bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	req.Header = header
	resp, err := c.http.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxHookAnswer+1))
	if len(body) > maxHookAnswer {
		return nil, nil, errOddAnswer("the body exceeds the limit of 64 KiB")
	}
	return resp, body, err
}

// hasSignature looks among several, which a receiver sends while its secret is being changed.
func hasSignature(signatures, want string) bool {
	for signature := range strings.FieldsSeq(signatures) {
		if hmac.Equal([]byte(signature), []byte(want)) {
			return true
		}
	}
	return false
}

func parseHookAnswer(body []byte) (hookAnswer, error) {
	var answer hookAnswer
	err := json.Unmarshal(body, &answer)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && e.Field != "" {
		return hookAnswer{}, errOddAnswer("field " + e.Field + " has the wrong type")
	}
	if err != nil {
		return hookAnswer{}, errOddAnswer("the body is not a JSON object")
	}
	return answer, nil
}

func errOddAnswer(fault string) error {
	return &Error{Kind: KindRefused, Text: "the webhook receiver returned an invalid response: " + fault, Hint: "Fix the receiver. See docs/api.md#power-webhook-protocol for the response format."}
}

// explainStatus deals with answers that are not signed. None of them can have the power cut.
func (c *hookClient) explainStatus(status int, body []byte) error {
	answer, _ := parseHookAnswer(body) // a proxy's page says nothing worth showing
	words := fmt.Sprintf("%s (HTTP %d)", c.quote(answer.Message), status)
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return &Error{Kind: KindPassword, Text: "the webhook receiver rejected the signature" + words, Hint: "Set the BMC password to the receiver's secret."}
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		return &Error{Kind: KindBusy, Text: "the webhook receiver is busy" + words, Hint: hintBusy}
	case status/100 == 3:
		return &Error{Kind: KindRefused, Text: "the webhook receiver redirects to another address", Hint: "Use the receiver's final URL; redirects are not followed."}
	case status/100 == 2:
		return errOddAnswer(fmt.Sprintf("expected HTTP 200, got %d", status))
	}
	return &Error{Kind: KindRefused, Text: "the webhook receiver rejected the request" + words, Hint: hintReceiver, Glitch: status >= 500}
}

// quote returns a receiver's message as the end of a sentence.
func (c *hookClient) quote(message string) string {
	if c.target.Host != "" {
		message = strings.ReplaceAll(message, c.target.Host, "***")
	}
	message = c.target.clean(message)
	if message == "" {
		return ""
	}
	return `: "` + message + `"`
}

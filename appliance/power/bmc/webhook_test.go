package bmc

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// hookSecret is that of the example in the Standard Webhooks libraries' tests.
const hookSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// hookTarget starts a receiver, and returns a machine behind it.
func hookTarget(t *testing.T, protocol string, receiver http.HandlerFunc) Target {
	server := httptest.NewUnstartedServer(receiver)
	if protocol == WebhookHTTPS {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	addr := netip.MustParseAddrPort(server.Listener.Addr().String())
	return Target{Protocol: protocol, Addr: addr.Addr(), Port: int(addr.Port()), Host: "receiver.invalid", Path: "/Rack/7", Password: hookSecret,
		MachineID: "m-1", MachineName: "web-1", MACs: []string{"52:54:00:00:00:01"}, UUID: testUUID, Serial: "SN-7"}
}

func answerSigned(w http.ResponseWriter, r *http.Request, body string) {
	key, _ := hookKey(hookSecret)
	w.Header().Set("Webhook-Signature", "v1,old "+sign(key, r.Header.Get("Webhook-Id")+"_answer", r.Header.Get("Webhook-Timestamp"), []byte(body)))
	_, _ = io.WriteString(w, body)
}

func hookStatusOf(t *testing.T, target Target) (Status, error) {
	d, err := Open(t.Context(), target)
	if err != nil {
		return Status{}, err
	}
	return d.Status(t.Context())
}

func TestSignaturesAreThoseOfStandardWebhooks(t *testing.T) {
	t.Parallel()
	key, err := hookKey(hookSecret)
	must(t, err)
	if got := sign(key, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" {
		t.Errorf("got %s", got)
	}
}

func TestAWebhookNamesTheMachineAndKeepsItsSecret(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 1)
	target := hookTarget(t, WebhookHTTP, func(w http.ResponseWriter, r *http.Request) {
		var all bytes.Buffer
		_ = r.Write(&all)
		requests <- all.String()
		answerSigned(w, r, `{"result":"unsupported"}`)
	})
	d, err := Open(t.Context(), target)
	must(t, err)
	must(t, d.NetbootOnce(t.Context(), ModeBIOS))
	got := <-requests
	for _, want := range []string{"POST /Rack/7 ", "Host: receiver.invalid:",
		`{"action":"netboot","path":"/Rack/7","machine":{"id":"m-1","name":"web-1","macs":["52:54:00:00:00:01"],"uuid":"` + testUUID + `","serial":"SN-7"},"firmware":"bios"}`} {
		if !strings.Contains(got, want) || strings.Contains(got, hookSecret[6:]) {
			t.Errorf("want %s, and no secret, in %s", want, got)
		}
	}
}

func TestAReceiversFailuresAreNamed(t *testing.T) {
	t.Parallel()
	const on = `{"result":"ok","power":"on"}`
	signed := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) { answerSigned(w, r, body) }
	}
	plain := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
	elsewhere := bystander(t)
	for name, c := range map[string]struct {
		receiver http.HandlerFunc
		kind     Kind
		words    string
		mayPass  bool
	}{
		"not signed": {plain(200, on), KindRefused, "not signed", false},
		"an earlier answer": {func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("Webhook-Id", "pwr_earlier")
			answerSigned(w, r, on)
		}, KindRefused, "not signed", false},
		"the request again": {func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Webhook-Signature", r.Header.Get("Webhook-Signature"))
			_, _ = io.Copy(w, r.Body)
		}, KindRefused, "not signed", false},
		"redirect": {func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "http://"+elsewhere, http.StatusTemporaryRedirect)
		}, KindRefused, "redirects", false},
		"hangs up":     {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, KindUnreachable, "not responding over HTTP", true},
		"wrong secret": {plain(401, ""), KindPassword, "rejected the signature (HTTP 401)", false},
		"overloaded":   {plain(503, "<html>"), KindBusy, "is busy (HTTP 503)", true},
		"crash":        {plain(500, `{"result":"unsupported"}`), KindRefused, "HTTP 500", true},
		"no content":   {plain(204, ""), KindRefused, "expected HTTP 200, got 204", false},
		"busy":         {signed(`{"result":"busy","message":"locked"}`), KindBusy, `"locked"`, true},
		"failed":       {signed(`{"result":"failed","message":"\u001b[2J` + hookSecret + ` at receiver.invalid, 127.0.0.1"}`), KindRefused, `"[2J*** at ***, ***"`, false},
		"unsupported":  {signed(`{"result":"unsupported"}`), KindRefused, "cannot report the power state", false},
		"no result":    {signed(`{"power":"on"}`), KindRefused, "result must be", false},
		"no power":     {signed(`{"result":"ok"}`), KindRefused, "power must be", false},
		"wrong type":   {signed(`{"result":"ok","power":true}`), KindRefused, "field power", false},
		"huge":         {signed(on + strings.Repeat(" ", maxHookAnswer)), KindRefused, "64 KiB", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := hookStatusOf(t, hookTarget(t, WebhookHTTP, c.receiver))
			if MayPass(expectError(t, err, c.kind, c.words)) != c.mayPass {
				t.Errorf("%v: want MayPass to be %v", err, c.mayPass)
			}
		})
	}
}

func TestASilentReceiverIsGivenUp(t *testing.T) {
	t.Parallel()
	target := hookTarget(t, WebhookHTTP, func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })
	d, err := open(t.Context(), target, patience{contact: time.Second, answer: 50 * time.Millisecond})
	must(t, err)
	_, err = d.Status(t.Context())
	_ = expectError(t, err, KindUnreachable, "not responding")
}

func TestAWeakSecretSignsNothing(t *testing.T) {
	t.Parallel()
	target := hookTarget(t, WebhookHTTP, func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") })
	for secret, words := range map[string]string{"calvin": "shorter than 16", "whsec_Y2FsdmluY2Fsdmlu": "shorter than 16", "whsec_!": "not valid base64"} {
		target.Password = secret
		_, err := hookStatusOf(t, target)
		_ = expectError(t, err, "setup", words)
	}
}

func TestAReceiversCertificateIsPinned(t *testing.T) {
	t.Parallel()
	requests := make(chan struct{}, 2)
	target := hookTarget(t, WebhookHTTPS, func(w http.ResponseWriter, _ *http.Request) {
		requests <- struct{}{}
		_, _ = io.WriteString(w, `{"result":"ok","power":"off"}`) // TLS vouches for it
	})
	first, err := hookStatusOf(t, target)
	must(t, err)
	target.Pin = strings.Repeat("0", 64)
	_, err = hookStatusOf(t, target)
	if e := expectError(t, err, KindCertificate, "certificate changed"); e.Pin != first.Pin || len(e.Pin) != 64 || len(requests) != 1 {
		t.Errorf("saw %q, then %q, and sent %d requests", first.Pin, e.Pin, len(requests))
	}
	_, err = OpenConsole(t.Context(), target, anyMachine)
	_ = expectError(t, err, KindRefused, "cannot open a console")
}

func TestOnlyTheReceiversOwnWordMeansThatItHasNoShutdown(t *testing.T) {
	t.Parallel()
	for result, want := range map[string]Kind{"unsupported": KindNoShutdown, "failed": KindRefused, "busy": KindBusy} {
		target := hookTarget(t, WebhookHTTP, func(w http.ResponseWriter, r *http.Request) {
			var request hookRequest
			_ = json.NewDecoder(r.Body).Decode(&request)
			if request.Action == hookStatus {
				answerSigned(w, r, `{"result":"ok","power":"on"}`)
			} else {
				answerSigned(w, r, `{"result":"`+result+`"}`)
			}
		})
		d, err := Open(t.Context(), target)
		must(t, err)
		_ = expectError(t, d.Power(t.Context(), SoftOff), want, "")
		must(t, d.Power(t.Context(), On))
	}
}

func TestWebhookAddresses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Address{
		"Webhook+HTTPS://PDU:8443/Rack-7/outlet.3/": {Protocol: WebhookHTTPS, Host: "pdu", Port: 8443, Path: "/Rack-7/outlet.3/"},
		"webhook+http://[fd00::5]":                  {Protocol: WebhookHTTP, Host: "fd00::5"},
	} {
		if got, err := ParseAddress(text); err != nil || got != want {
			t.Errorf("%q gave %+v, %v", text, got, err)
		}
	}
	for _, rest := range []string{"pdu/a?token=1", "pdu?a", "pdu/a#b", "pdu/../a", "pdu//a", "pdu/a%2fb", "pdu/a b", "user:pw@pdu/a"} {
		if got, err := ParseAddress("webhook+https://" + rest); err == nil {
			t.Errorf("%q gave %+v", rest, got)
		}
	}
}

func FuzzHookAnswer(f *testing.F) {
	f.Add([]byte(`{"result":"ok","power":"on","macs":["52:54:00:00:00:01"],"unsupported":["shutdown"]}`))
	f.Add([]byte(`{"message":"\u001b[2J\n` + hookSecret + `","macs":7}`))
	client := hookClient{target: Target{Addr: netip.MustParseAddr("192.0.2.1"), Password: hookSecret}}
	f.Fuzz(func(t *testing.T, body []byte) {
		texts := []string{client.explainStatus(400, body).Error()}
		if _, err := parseHookAnswer(body); err != nil {
			texts = append(texts, err.Error())
		}
		if slices.ContainsFunc(texts, func(text string) bool {
			return strings.Contains(text, hookSecret) || strings.ContainsAny(text, "\x1b\n")
		}) {
			t.Errorf("quoted as %q", texts)
		}
	})
}

package bmc

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

const (
	rootPath          = "/redfish/v1/"
	usualSessionsPath = rootPath + "SessionService/Sessions"
)

// connect reads the service root, which should need no password.
func (s *redfishSession) connect(ctx context.Context) error {
	s.transport = newTransport(s.target, s.patience)
	s.client = &http.Client{Transport: s.transport, CheckRedirect: checkRedirect}
	answer, err := s.request(ctx, http.MethodGet, rootPath, nil, nil)
	if err == nil {
		s.root, err = answer.resource(rootPath)
	}
	if err == nil || isUnanswered(err) || httpStatus(err) == http.StatusServiceUnavailable {
		return err
	}

	refusal, refused := errors.AsType[*reply](err)
	speaksRedfish := refused && (s.target.Protocol == Redfish || refusal.isRedfish())
	wantsLogin := httpStatus(err) == http.StatusUnauthorized
	switch {
	case wantsLogin && speaksRedfish:
		s.root.Links.Sessions.Path = usualSessionsPath
		return nil
	case wantsLogin:
		return &Error{Kind: KindUnreachable, Text: "the BMC web server requires a login, so LPMOS cannot determine whether the BMC responds over Redfish",
			Hint: "Select the protocol by prefixing the BMC address with redfish:// or ipmi://."}
	case isServerError(err) && s.target.Protocol == Redfish:
		return &Error{Kind: KindUnreachable, Text: "the BMC's Redfish service returned an error: " + s.words(err), Hint: hintRefused}
	}
	return &Error{Kind: KindUnreachable, Text: "the BMC has a web server but is not responding over Redfish", Hint: "Enable Redfish on the BMC, or prefix the BMC address with ipmi://."}
}

var noFreeSession = lazyregexp.New(`(?i)SessionLimitExceeded|CreateLimitReached|RAC0218|maximum number of`)

func (s *redfishSession) login(ctx context.Context) error {
	s.credentials, s.places = nil, nil
	sessions, err := pathOf(s.root.Links.Sessions.Path)
	if err != nil {
		s.useBasic()
		return nil
	}

	// A login that is abandoned half-way would leave a session that nobody can end.
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(s.patience.contact, cancel) })()
	answer, err := s.request(patient, http.MethodPost, sessions, nil, map[string]string{"UserName": s.target.User, "Password": s.target.Password})

	status := httpStatus(err)
	switch {
	case err == nil:
		s.places = placesOf(answer, sessions)
		token := answer.header.Get("X-Auth-Token")
		if token == "" {
			s.useBasic()
			return nil
		}
		s.credentials = http.Header{"X-Auth-Token": {token}}
		return nil
	case demandsNewPassword(err): // the password is right, and the change needs no session
		s.useBasic()
		return err
	case status != 0 && noFreeSession.MatchString(err.Error()):
		return &Error{Kind: KindBusy, Text: "the BMC reached its session limit: " + s.words(err), Hint: hintSessions, RetryAfter: retryAfter(err)}
	case status == http.StatusUnauthorized:
		return s.reject(err)
	case notNow(err):
		return s.describe("open a session", err)
	case status == http.StatusBadRequest || status == http.StatusForbidden:
		return s.reject(err)
	case isAbsent(err): // this BMC has no sessions
		s.useBasic()
		return nil
	case isServerError(err): // a reader tries again
		return err
	}
	return s.describe("open a session", err)
}

func (s *redfishSession) useBasic() {
	account := base64.StdEncoding.EncodeToString([]byte(s.target.User + ":" + s.target.Password))
	s.credentials = http.Header{"Authorization": {"Basic " + account}}
}

func (s *redfishSession) usesBasic() bool { return s.credentials.Get("Authorization") != "" }

func (s *redfishSession) reject(err error) error {
	s.rejected = &Error{Kind: KindPassword, Text: "the BMC rejected the username or password: " + s.words(err), Hint: hintPassword}
	return s.rejected
}

// placesOf lists the paths at which a new session may be, the likeliest first. Location should say
// where it is, but is missing or relative with some BMCs.
func placesOf(login *reply, sessions string) (places []string) {
	sessions = strings.TrimSuffix(sessions, "/")
	session, _ := readResource(login.body) // the body is optional
	location := login.header.Get("Location")
	links := []string{location, session.Self}
	if u, err := url.Parse(location); err == nil && u.Path != "" {
		links = append(links, sessions+"/"+path.Base(u.Path))
	}
	links = append(links, sessions+"/"+url.PathEscape(session.ID))
	for _, link := range links {
		place, err := pathOf(link)
		if err == nil && isSessionPath(place) && !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}

// isSessionPath keeps a logout from deleting anything but one session.
func isSessionPath(place string) bool {
	parent, name := path.Split(strings.ToLower(path.Clean(place)))
	return strings.HasSuffix(parent, "/sessions/") && name != "sessions"
}

// logout has its own deadline, because the caller's has often passed by then.
func (s *redfishSession) logout() error {
	defer s.transport.http.CloseIdleConnections()
	if KindOf(s.rejected) == KindPassword {
		return nil // only the refused password is left to ask with
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.patience.contact)
	defer cancel()
	var err error
	for _, place := range s.places {
		_, err = s.request(ctx, http.MethodDelete, place, nil, nil)
		if isServerError(err) || notNow(err) {
			_ = plain.Sleep(ctx, s.patience.pause) // the request notices the deadline
			_, err = s.request(ctx, http.MethodDelete, place, nil, nil)
		}
		if !isAbsent(err) {
			break
		}
	}
	s.credentials, s.places = nil, nil
	if httpStatus(err) == http.StatusUnauthorized {
		return nil // it had expired
	}
	return s.explain(context.Background(), "close the session", err)
}

package bmcsim

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strings"
	"time"
)

const (
	rootPath     = "/redfish/v1"
	sessionsPath = rootPath + "/SessionService/Sessions"
	systemPath   = rootPath + "/Systems/1"
	resetPath    = systemPath + "/Actions/ComputerSystem.Reset"
	chassisPath  = rootPath + "/Chassis/1"
	managerPath  = rootPath + "/Managers/1"
	tasksPath    = rootPath + "/TaskService/Tasks"
)

type object = map[string]any

// request has the properties of all request bodies.
type request struct {
	UserName, Password      string
	ResetType               string
	IndicatorLED            string
	LocationIndicatorActive *bool
	Boot                    *bootRequest
	Image, ImportBuffer     string
	AccountTypes            []string
	IPMI                    *struct{ ProtocolEnabled bool }

	all object // nil without a body
}

type answer struct {
	status int
	body   object
}

func done() answer { return answer{status: http.StatusNoContent} }

func refuse(status int, id, message string) answer {
	return answer{status, object{"error": object{
		"code":                  "Base.1.8.GeneralError",
		"message":               "A general error has occurred. See ExtendedInfo for more information.",
		"@Message.ExtendedInfo": []object{{"MessageId": "Base.1.8." + id, "Message": message}},
	}}}
}

func notFound() answer {
	return refuse(http.StatusNotFound, "ResourceMissingAtURI", "The resource was not found.")
}

func internalError() answer {
	return refuse(http.StatusInternalServerError, "InternalError", "Something went wrong inside.")
}

type session struct {
	path     string
	requests int
	lastUsed time.Time
}

// ServeRedfish answers HTTPS on a plain TCP listener until the context ends, and closes it.
func (b *BMC) ServeRedfish(ctx context.Context, listener net.Listener) error {
	s := &http.Server{
		Handler:     b,
		ReadTimeout: time.Minute,
		ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(tls.NewListener(listener, &tls.Config{GetConfigForClient: b.tlsConfig})); ctx.Err() == nil {
		return err
	}
	return nil
}

// ServeHTTP answers one Redfish request. Where a BMC would close the connection, it panics with http.ErrAbortHandler.
func (b *BMC) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if b.has("silent") {
		panic(http.ErrAbortHandler)
	}
	var body request
	var text bytes.Buffer
	err := json.NewDecoder(io.TeeReader(io.LimitReader(r.Body, 64<<10), &text)).Decode(&body)
	_ = json.Unmarshal(text.Bytes(), &body.all) // err has the same fault
	overlaps := b.requests.Add(1) > 1
	b.delay(r.Context())

	var a answer
	switch {
	case err != nil && err != io.EOF:
		a = refuse(http.StatusBadRequest, "MalformedJSON", "The request body is not valid JSON.")
	case b.has("one-request") && overlaps:
		a = refuse(http.StatusTooManyRequests, "ResourceInUse", "Another request is in progress.")
	case b.has("no-redfish"):
		a = notFound()
	case b.has("trailing-slash") && !strings.HasSuffix(r.URL.Path, "/"):
		w.Header().Set("Location", r.URL.Path+"/")
		a.status = http.StatusPermanentRedirect
	case b.has("redirects-away") && r.Method == http.MethodPost:
		w.Header().Set("Location", b.elsewhere()+r.URL.Path)
		a.status = http.StatusTemporaryRedirect
	default:
		a = b.route(w.Header(), r, body)
	}
	b.requests.Add(-1)
	if a.status == noAnswer {
		panic(http.ErrAbortHandler)
	}

	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("OData-Version", "4.0")
	w.WriteHeader(a.status)
	if a.body != nil {
		json.NewEncoder(w).Encode(a.body)
	}
}

func (b *BMC) elsewhere() string {
	return "https://" + cmp.Or(b.config.Elsewhere, "bmc.invalid")
}

func (b *BMC) route(header http.Header, r *http.Request, body request) answer {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settlePOST()
	maps.DeleteFunc(b.sessions, func(_ string, s *session) bool {
		return time.Since(s.lastUsed) > 5*time.Minute || b.has("sessions-expire") && s.requests >= 3
	})

	path := strings.TrimSuffix(r.URL.Path, "/")
	switch {
	case r.Method == http.MethodGet && (path == "/redfish" || path == rootPath) && !b.has("root-needs-login"):
		return b.get(header, path, r.URL.RawQuery)
	case r.Method == http.MethodPost && path == sessionsPath:
		return b.login(header, body)
	case b.isVolumeChange(r.Method, path):
		return b.changeVolumes(header, r, body.all)
	case !b.authorized(r):
		return refuse(http.StatusUnauthorized, "NoValidSession", "There is no valid session.")
	case b.account.mustChange && r.Method != http.MethodDelete:
		return b.routeUntilChanged(r, path, body)
	case r.Method == http.MethodGet && b.everyOther("flaky"):
		return refuse(http.StatusInternalServerError, "InternalError", "The request failed due to an internal error.")
	case r.Method == http.MethodGet:
		return b.get(header, path, r.URL.RawQuery)
	case strings.HasPrefix(path, b.mediaPath()+"/"):
		return b.changeMedium(r, path, body)
	case r.Method == http.MethodPost && path == importPath && b.has("media-dell"):
		return b.importSettings(body.ImportBuffer)
	case r.Method == http.MethodPatch:
		return b.patch(path, r.Header.Get("If-Match"), body)
	case r.Method == http.MethodPost && path == resetPath:
		return b.inTask(header, b.reset(r.Header.Get("If-Match"), body.ResetType))
	case r.Method == http.MethodDelete && strings.HasPrefix(path, oldJobsPath):
		return b.deleteRAIDJob(strings.TrimPrefix(path, oldJobsPath))
	case r.Method == http.MethodPost && path == deleteJobPath:
		return b.deleteRAIDJob(body.all["JobID"])
	case r.Method == http.MethodDelete && strings.HasPrefix(path, sessionsPath+"/"):
		maps.DeleteFunc(b.sessions, func(_ string, s *session) bool { return s.path == path })
		return done()
	}
	return notFound()
}

func (b *BMC) login(header http.Header, body request) answer {
	switch {
	case b.has("basic-only"):
		return notFound()
	case b.everyOther("login-fails"):
		return internalError()
	case b.everyOther("busy-login"):
		header.Set("Retry-After", "1")
		return refuse(http.StatusServiceUnavailable, "ServiceTemporarilyUnavailable", "Come back in a second.")
	case !b.checkPassword(body.UserName, body.Password):
		return refuse(http.StatusUnauthorized, "ResourceAtUriUnauthorized", "Invalid username or password.")
	case b.sessionsFull(len(b.sessions)):
		return refuse(http.StatusServiceUnavailable, "SessionLimitExceeded", "The maximum number of user sessions is reached.")
	}
	token, id := rand.Text(), fmt.Sprint(b.logins.Load())
	s := &session{path: sessionsPath + "/" + id, lastUsed: time.Now()}
	b.sessions[token] = s
	header.Set("X-Auth-Token", token)
	if b.has("relative-location") {
		header.Set("Location", id)
		return answer{status: http.StatusCreated}
	}
	if !b.has("no-location") {
		header.Set("Location", b.url(s.path))
	}
	return answer{http.StatusCreated, object{"@odata.id": s.path, "Id": id, "Name": "Session", "UserName": body.UserName}}
}

func (b *BMC) authorized(r *http.Request) bool {
	if user, password, ok := r.BasicAuth(); ok {
		return b.checkPassword(user, password)
	}
	s := b.sessions[r.Header.Get("X-Auth-Token")]
	if s == nil || b.has("token-refused") {
		return false
	}
	s.requests++
	s.lastUsed = time.Now()
	return true
}

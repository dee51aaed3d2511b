package bmc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// maxPages is how many pages of a collection are read.
const maxPages = 64

// redfishSession sends requests as a logged-in user, and logs in again when the session has expired.
type redfishSession struct {
	target    Target
	patience  patience
	transport *transport
	client    *http.Client
	root      resource
	system    string   // the path of the machine's ComputerSystem
	first     resource // the system, as it was first read

	credentials http.Header // nil until the login
	places      []string    // where the session may be ended
	noLogin     bool        // an expired session is not replaced
	rejected    error       // once the password was refused or another BMC has answered, nothing more is asked
}

// request sends one request. An answer that is no success is returned as the error.
func (s *redfishSession) request(ctx context.Context, method, path string, header http.Header, body any) (*reply, error) {
	var content io.Reader
	if body != nil {
		encoded, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(encoded)
	}
	req, err := http.NewRequestWithContext(ctx, method, "https://"+s.transport.addr.String()+path, content)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", "lpmos")
	req.Header.Set("Accept", "application/json")
	req.Header.Set("OData-Version", "4.0") // without it, an iLO 4 has its links in an older form
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(req.Header, header)
	maps.Copy(req.Header, s.credentials)

	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer := &reply{status: resp.StatusCode, header: resp.Header}
	answer.body, err = io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return nil, err
	case answer.status >= 300:
		return nil, answer
	}
	return answer, nil
}

// send makes a request, with a login before it if that is needed.
func (s *redfishSession) send(ctx context.Context, method, link string, header http.Header, body any) (*reply, error) {
	path, err := pathOf(link)
	err = cmp.Or(ctx.Err(), s.rejected, err)
	if err != nil {
		return nil, err
	}
	loggedIn := false
	for {
		if s.credentials == nil {
			if err := s.login(ctx); err != nil {
				return nil, err
			}
			loggedIn = true
			if err := s.checkNewLogin(ctx, method); err != nil {
				return nil, err
			}
		}
		answer, err := s.request(ctx, method, path, header, body)
		switch {
		case httpStatus(err) != http.StatusUnauthorized, demandsNewPassword(err), s.noLogin:
			return answer, err
		case s.usesBasic():
			return nil, s.reject(err)
		case loggedIn: // it has accepted the password, but does not take its own token
			s.useBasic()
		default:
			s.credentials = nil
		}
	}
}

func (s *redfishSession) getOnce(ctx context.Context, link string) (resource, error) {
	answer, err := s.send(ctx, http.MethodGet, link, nil, nil)
	if err != nil {
		return resource{}, err
	}
	r, err := answer.resource(link)
	if err == nil && link == s.system {
		err = s.checkSameSystem(r)
	}
	return r, err
}

// get reads a resource.
func (s *redfishSession) get(ctx context.Context, link string) (r resource, err error) {
	err = s.retryRead(ctx, func() error {
		r, err = s.getOnce(ctx, link)
		return err
	})
	return r, err
}

// retryRead tries three times, because server errors often pass, unless the BMC asks for a longer break.
func (s *redfishSession) retryRead(ctx context.Context, read func() error) error {
	for try := 1; ; try++ {
		err := read()
		if try == 3 || !isServerError(err) || retryAfter(err) > s.patience.pause {
			return err
		}
		if err := plain.Sleep(ctx, s.patience.pause); err != nil {
			return err
		}
	}
}

// members lists a collection from all of its pages, up to a limit. more says that there are others.
func (s *redfishSession) members(ctx context.Context, link string, limit int) (paths []string, more bool, err error) {
	var read []string
	count := 0
	for link != "" && !slices.Contains(read, link) {
		if len(read) == maxPages {
			return paths, true, nil
		}
		page, err := s.get(ctx, link)
		if httpStatus(err) != 0 && count > 0 && len(paths) == count && !isServerError(err) {
			break // the last page may link to one that does not exist
		}
		if err != nil {
			return paths, true, err
		}
		for _, member := range page.Members {
			if slices.Contains(paths, member.Path) {
				continue
			}
			if len(paths) == limit {
				return paths, true, nil
			}
			paths = append(paths, member.Path)
		}
		read, count = append(read, link), page.Count
		link = resolve(link, cmp.Or(page.NextPage, page.OldNextPage))
	}
	return paths, false, nil
}

// resolve completes a link that may be relative to the resource that holds it.
func resolve(base, link string) string {
	from, baseErr := url.Parse(base)
	to, linkErr := url.Parse(link)
	if link == "" || baseErr != nil || linkErr != nil {
		return link
	}
	return from.ResolveReference(to).String()
}

// patch changes a resource. Some BMCs demand its ETag, some change it at any moment, and some
// do not recognise their own.
func (s *redfishSession) patch(ctx context.Context, link string, change any) error {
	for try := 1; ; try++ {
		current, err := s.get(ctx, link)
		if err != nil {
			return err
		}
		header := http.Header{}
		if try == 3 {
			header.Set("If-Match", "*")
		} else if strings.Trim(current.ETag, `"`) != "" {
			header.Set("If-Match", current.ETag)
		}
		answer, err := s.send(ctx, http.MethodPatch, link, header, change)
		if err == nil {
			return s.awaitTask(ctx, answer, maxTaskReads)
		}
		if try == 3 || httpStatus(err) != http.StatusPreconditionFailed {
			return err
		}
	}
}

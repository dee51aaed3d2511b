package bmc

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// BMCs that share a certificate and a password may swap addresses in the middle of a session, and neither
// the pin nor the login shows that. Every change begins by reading the system, which does.

// checkSameSystem ends the session if the system has other ids than when it was first read.
func (s *redfishSession) checkSameSystem(now resource) error {
	if s.first.Path != now.Path {
		s.first = now
		return nil
	}
	differ := func(was, is string) bool { return was != "" && is != "" && was != is }
	was, is := fleet.CleanIDs(s.first.UUID, s.first.SerialNumber), fleet.CleanIDs(now.UUID, now.SerialNumber)
	if differ(was.UUID, is.UUID) || differ(was.Serial, is.Serial) {
		s.rejected = &Error{Kind: KindIdentity, Text: "a different BMC is now using this address", Hint: "Find the current address of the machine's BMC."}
	}
	return s.rejected
}

// checkNewLogin reads the system again before a change is sent in another session than it was prepared in.
func (s *redfishSession) checkNewLogin(ctx context.Context, method string) error {
	if method == http.MethodGet || s.first.Path == "" {
		return nil
	}
	_, err := s.getOnce(ctx, s.system)
	return err
}

package fleet

import (
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A node that joins gets the cluster secret, so a join token must not outlive the access of its creator.

// bindToCreator records who creates a join token. It returns false if they were revoked after the request was
// authenticated.
func (s *State) bindToCreator(t *Token, c Command) bool {
	if s.level < LevelObserved {
		return true
	}
	if c.ActorID != people.LocalName {
		t.UserID = c.ActorID
	}
	if c.ByToken {
		for _, apiToken := range s.APITokens(c.At) {
			if apiToken.Name == c.TokenName {
				t.APITokenID = apiToken.ID
			}
		}
		if t.APITokenID == "" {
			return false
		}
	}
	return s.creatorHasAccess(t)
}

// creatorHasAccess ignores sessions, because signing out is not a revocation.
func (s *State) creatorHasAccess(t *Token) bool {
	if t.APITokenID != "" && s.APIToken(t.APITokenID) == nil {
		return false
	}
	if t.UserID == "" {
		return true
	}
	u := s.User(t.UserID)
	switch {
	case u == nil, u.Disabled, u.Role != people.Admin:
		return false
	case u.Identity != nil:
		return len(u.Identity.Groups) > 0
	}
	return !s.SSO().LocalOff
}

// revokeJoinTokens deletes the unused join tokens whose creators have lost access. Tokens from before LevelObserved
// name no creator.
func (s *State) revokeJoinTokens(c Command) {
	for _, t := range s.Tokens() {
		if !t.Open(c.At) || s.creatorHasAccess(t) {
			continue
		}
		delete(s.tokens, t.ID)
		s.events = append(s.events, Event{Type: EventTokenDeleted, ID: t.ID})
		s.record(c, audit.Record{}, audit.Fact{Kind: "token.join_revoked", Args: audit.Args{"id": t.ID, "creator": t.By}})
	}
}

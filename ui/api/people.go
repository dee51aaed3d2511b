package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type userID struct {
	ID string `path:"id" maxLength:"64"`
}

type userOut struct{ Body types.User }

func (s *Server) peopleRoutes() {
	route(s, http.MethodGet, "/users", 200, auth.Admin, "List users", s.listUsers)
	route(s, http.MethodPost, "/users", 201, auth.Admin, "Create a user", s.createUser)
	route(s, http.MethodPatch, "/users/{id}", 200, auth.Admin, "Change a user's role or password, or disable or enable the user", s.changeUser)
	route(s, http.MethodDelete, "/users/{id}", 204, auth.Admin, "Delete a user", s.deleteUser)
	route(s, http.MethodGet, "/sessions", 200, auth.Admin, "List sessions", s.listSessions)
	route(s, http.MethodDelete, "/sessions/{id}", 204, auth.Admin, "Revoke a session immediately on all nodes", s.endSession)
	route(s, http.MethodGet, "/tokens", 200, auth.Admin, "List API tokens", s.listTokens)
	route(s, http.MethodPost, "/tokens", 201, auth.Admin, "Create an API token", s.createToken)
	route(s, http.MethodDelete, "/tokens/{id}", 204, auth.Admin, "Revoke an API token", s.deleteToken)
}

// checkAccount refuses an empty name or a weak password. The fleet's rules check the form of the name.
func checkAccount(name, password string) error {
	if name == "" {
		return fieldProblem("name", "name is required")
	}
	if err := auth.CheckPassword(name, password); err != nil {
		return fieldProblem("password", err.Error())
	}
	return nil
}

func (s *Server) viewUser(st *fleet.State, u *people.User) types.User {
	v := types.User{ID: u.ID, Name: u.Name, Role: u.Role, Disabled: u.Disabled, CreatedAt: u.CreatedAt, ChangedAt: u.ChangedAt,
		Suspended: !st.HasAccess(u, s.cfg.Now()), TiedTo: u.TiedTo}
	if id := u.Identity; id != nil {
		v.SSO = &types.UserAtProvider{Issuer: id.Issuer, Subject: id.Subject, Groups: id.Groups, AccessEnds: st.AccessEnds(u), Rechecked: u.RefreshToken != ""}
	}
	if same := st.User(u.TiedTo); same != nil {
		v.TiedTo = same.Name
	}
	for _, e := range st.Sessions(s.cfg.Now()) {
		if e.UserID == u.ID {
			v.Sessions++
		}
	}
	return v
}

func (s *Server) listUsers(context.Context, *struct{}) (*struct{ Body types.UserList }, error) {
	list := types.UserList{Users: []types.User{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, u := range st.Users() {
			list.Users = append(list.Users, s.viewUser(st, u))
		}
	})
	return &struct{ Body types.UserList }{list}, nil
}

// userNamed finds a user by id or name.
func (s *Server) userNamed(word string) (u *people.User, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if u = st.User(word); u == nil {
			u = st.UserByName(word)
		}
	})
	if u == nil {
		return nil, types.NewProblem(http.StatusNotFound, "user "+clip(word)+" not found")
	}
	return u, nil
}

func (s *Server) showUser(result any) (*userOut, error) {
	u, ok := result.(*people.User)
	if !ok {
		return nil, fmt.Errorf("unexpected result type %T for a user", result)
	}
	var out userOut
	s.cfg.Cluster.View(func(st *fleet.State) { out.Body = s.viewUser(st, u) })
	return &out, nil
}

// noToken refuses actions that would let a token's holder keep access after it is revoked.
func noToken(ctx context.Context, what string) error {
	if auth.CallerOf(ctx).Token == "" {
		return nil
	}
	return types.NewProblem(http.StatusForbidden, "an API token cannot "+what+"; sign in as a user instead")
}

func (s *Server) createUser(ctx context.Context, in *struct{ Body types.NewUser }) (*userOut, error) {
	if err := noToken(ctx, "create a user"); err != nil {
		return nil, err
	}
	if err := checkAccount(in.Body.Name, in.Body.Password); err != nil {
		return nil, err
	}
	phc, err := s.auth.Hash(ctx, in.Body.Password)
	if err != nil {
		return nil, err
	}
	out, err := s.cfg.Cluster.Propose(ctx, fleet.PutUser{ID: auth.NewID("u-"), Name: in.Body.Name, Role: people.Role(in.Body.Role), PasswordHash: phc, By: who(ctx)})
	if err != nil {
		return nil, err
	}
	return s.showUser(out)
}

func (s *Server) changeUser(ctx context.Context, in *struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.UserChange
}) (*userOut, error) {
	u, err := s.userNamed(in.ID)
	if err != nil {
		return nil, err
	}
	// A token may only disable a user, which gives nobody access.
	if b := in.Body; b.Role != nil || b.Password != nil || b.Disabled != nil && !*b.Disabled {
		if err := noToken(ctx, "enable a user or change a role or password"); err != nil {
			return nil, err
		}
	}
	c := fleet.ChangeUser{ID: u.ID, Disabled: in.Body.Disabled, By: who(ctx)}
	if in.Body.Role != nil {
		role := people.Role(*in.Body.Role)
		c.Role = &role
	}
	if in.Body.Password != nil {
		if err := auth.CheckPassword(u.Name, *in.Body.Password); err != nil {
			return nil, fieldProblem("password", err.Error())
		}
		phc, err := s.auth.Hash(ctx, *in.Body.Password)
		if err != nil {
			return nil, err
		}
		c.PasswordHash = &phc
	}
	if c.Role == nil && c.Disabled == nil && c.PasswordHash == nil {
		return nil, fieldProblem("", "nothing to change; specify role, disabled or password")
	}
	out, err := s.cfg.Cluster.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return s.showUser(out)
}

func (s *Server) deleteUser(ctx context.Context, in *userID) (*nothing, error) {
	u, err := s.userNamed(in.ID)
	if err != nil {
		return nil, err
	}
	_, err = s.cfg.Cluster.Propose(ctx, fleet.DeleteUser{ID: u.ID, By: who(ctx)})
	return nil, err
}

func (s *Server) listSessions(ctx context.Context, _ *struct{}) (*struct{ Body types.SessionList }, error) {
	list := types.SessionList{Sessions: []types.Session{}}
	own := auth.CallerOf(ctx).Session
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, e := range st.Sessions(s.cfg.Now()) {
			v := types.Session{ID: e.ID, User: people.LocalName, Role: e.Role, From: e.From, Own: e.ID == own, CreatedAt: e.CreatedAt, SeenAt: e.SeenAt, ExpiresAt: e.ExpiresAt}
			if u := st.User(e.UserID); u != nil {
				v.User, v.Role = u.Name, u.Role
			}
			list.Sessions = append(list.Sessions, v)
		}
	})
	return &struct{ Body types.SessionList }{list}, nil
}

func (s *Server) endSession(ctx context.Context, in *userID) (*nothing, error) {
	known := false
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, e := range st.Sessions(s.cfg.Now()) {
			known = known || e.ID == in.ID
		}
	})
	if !known {
		return nil, types.NewProblem(http.StatusNotFound, "session "+clip(in.ID)+" not found")
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.EndSession{ID: in.ID, By: who(ctx)})
	return nil, err
}

func (s *Server) viewToken(st *fleet.State, t *people.APIToken) types.APIToken {
	v := types.APIToken{ID: t.ID, Name: t.Name, Role: t.Role, By: t.By, CreatedAt: t.CreatedAt, ExpiresAt: t.ExpiresAt, Suspended: st.Suspended(t, s.cfg.Now())}
	v.Expired = !t.Open(s.cfg.Now())
	if u := st.User(t.UserID); u != nil {
		v.User = u.Name
	}
	return v
}

type listTokensIn struct {
	Expired bool `query:"expired" doc:"Include expired tokens"`
}

func (s *Server) listTokens(_ context.Context, in *listTokensIn) (*struct{ Body types.APITokenList }, error) {
	list := types.APITokenList{Tokens: []types.APIToken{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, t := range st.APITokens(time.Time{}) {
			if in.Expired || t.Open(s.cfg.Now()) {
				list.Tokens = append(list.Tokens, s.viewToken(st, t))
			}
		}
	})
	return &struct{ Body types.APITokenList }{list}, nil
}

func (s *Server) createToken(ctx context.Context, in *struct{ Body types.NewAPIToken }) (*struct{ Body types.CreatedAPIToken }, error) {
	if err := noToken(ctx, "create another token"); err != nil {
		return nil, err
	}
	if !printable(in.Body.Name, 64) {
		return nil, fieldProblem("name", "the token name must be printable and at most 64 bytes long")
	}
	life := auth.TokenLife
	if in.Body.Days > 0 {
		life = time.Duration(in.Body.Days) * 24 * time.Hour
	}
	key, id := auth.NewToken()
	out, err := s.cfg.Cluster.Propose(ctx, fleet.CreateAPIToken{ID: id, Name: in.Body.Name, SecretHash: people.HashSecret(key), Role: people.Role(in.Body.Role), UserID: auth.CallerOf(ctx).UserID,
		ExpiresAt: s.cfg.Now().Add(life).UTC(), By: who(ctx)})
	if err != nil {
		return nil, err
	}
	t, ok := out.(*people.APIToken)
	if !ok {
		return nil, fmt.Errorf("unexpected result type %T for an API token", out)
	}
	made := types.CreatedAPIToken{Key: key}
	s.cfg.Cluster.View(func(st *fleet.State) { made.APIToken = s.viewToken(st, t) })
	return &struct{ Body types.CreatedAPIToken }{made}, nil
}

func (s *Server) deleteToken(ctx context.Context, in *userID) (*nothing, error) {
	var exact bool
	var named []string
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, t := range st.APITokens(time.Time{}) {
			exact = exact || t.ID == in.ID
			if t.Name == in.ID {
				named = append(named, t.ID)
			}
		}
	})
	id := in.ID
	if !exact && len(named) > 0 {
		if id = named[0]; len(named) > 1 { // old data may have duplicate names
			return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("%d tokens are named %s: %s; specify the token ID", len(named), clip(in.ID), strings.Join(named, ", ")))
		}
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteAPIToken{ID: id, By: who(ctx)})
	return nil, err
}

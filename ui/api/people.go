package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/auth"
)

// User is a person with an account. The hash of the password is not part of it.
type User struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,operator,admin"`
	Disabled  bool        `json:"disabled"`
	CreatedAt time.Time   `json:"created_at"`
	ChangedAt time.Time   `json:"changed_at"`
	Sessions  int         `json:"sessions" doc:"Number of open sessions"`

	Suspended bool            `json:"suspended,omitempty" doc:"Has no access now: the identity provider has not confirmed the user lately, or local accounts are switched off"`
	SSO       *UserAtProvider `json:"sso,omitempty" doc:"Absent for a local account"`
	TiedTo    string          `json:"tied_to,omitempty" doc:"The user of the identity provider who is the same person: the name, or the id if that user was removed"`
}

// UserAtProvider is who a user is at the identity provider.
type UserAtProvider struct {
	Issuer     string    `json:"issuer"`
	Subject    string    `json:"subject"`
	Groups     []string  `json:"groups,omitempty" doc:"Those that give a role"`
	AccessEnds time.Time `json:"access_ends,omitzero" doc:"Unless the provider confirms the user again; absent if access was withdrawn"`
	Rechecked  bool      `json:"rechecked" doc:"The provider has given a refresh token, so it can be asked again without a sign-in"`
}

// UserList is every user, by name.
type UserList struct {
	Users []User `json:"users"`
}

// NewUser is the body of POST /users.
type NewUser struct {
	Name     string `json:"name" maxLength:"64"`
	Role     string `json:"role" enum:"viewer,operator,admin"`
	Password string `json:"password" maxLength:"1024"`
}

// UserChange is the body of PATCH /users/{id}; absent fields are unchanged.
type UserChange struct {
	Role     *string `json:"role,omitempty" enum:"viewer,operator,admin"`
	Disabled *bool   `json:"disabled,omitempty" doc:"Ends every session at once, on every node"`
	Password *string `json:"password,omitempty" maxLength:"1024" doc:"Ends every session, too"`
}

// APIToken is a program's credential. Its key is shown only when it is created.
type APIToken struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Role      people.Role `json:"role" enum:"viewer,operator,admin"`
	By        string      `json:"by" doc:"Who created it"`
	User      string      `json:"user" doc:"Its owner, with whose account it is deleted; empty if it was created on the node's host"`
	CreatedAt time.Time   `json:"created_at"`
	ExpiresAt time.Time   `json:"expires_at"`
	Suspended bool        `json:"suspended,omitempty" doc:"It is refused for as long as its owner is suspended"`
}

// APITokenList is every valid API token, by name.
type APITokenList struct {
	Tokens []APIToken `json:"tokens"`
}

// Session is one browser or command line that somebody has signed in at.
type Session struct {
	ID        string      `json:"id"`
	User      string      `json:"user" doc:"The user's name; local for a login link without an account"`
	Role      people.Role `json:"role" enum:"viewer,operator,admin"`
	From      string      `json:"from" doc:"The address it was opened from"`
	Own       bool        `json:"own" doc:"Whether this request used it"`
	CreatedAt time.Time   `json:"created_at"`
	SeenAt    time.Time   `json:"seen_at" doc:"Accurate to about five minutes"`
	ExpiresAt time.Time   `json:"expires_at" doc:"It expires sooner if idle"`
}

// SessionList is every valid session.
type SessionList struct {
	Sessions []Session `json:"sessions"`
}

// NewAPIToken is the body of POST /tokens.
type NewAPIToken struct {
	Name string `json:"name" maxLength:"64"`
	Role string `json:"role" enum:"viewer,operator,admin"`
	Days int    `json:"days,omitempty" minimum:"1" maximum:"366" doc:"Days until it expires; 90 by default"`
}

// CreatedAPIToken is a token with its key, which is shown this once.
type CreatedAPIToken struct {
	APIToken
	Key string `json:"key" doc:"Shown only once. Send it as Authorization: Bearer KEY"`
}

type userID struct {
	ID string `path:"id" maxLength:"64"`
}

type userOut struct{ Body User }

func (s *Server) peopleRoutes() {
	route(s, http.MethodGet, "/users", 200, auth.Admin, "List users", s.listUsers)
	route(s, http.MethodPost, "/users", 201, auth.Admin, "Create a user", s.createUser)
	route(s, http.MethodPatch, "/users/{id}", 200, auth.Admin, "Change a user's role or password, or disable or enable the user", s.changeUser)
	route(s, http.MethodDelete, "/users/{id}", 204, auth.Admin, "Delete a user", s.deleteUser)
	route(s, http.MethodGet, "/sessions", 200, auth.Admin, "List sessions", s.listSessions)
	route(s, http.MethodDelete, "/sessions/{id}", 204, auth.Admin, "End a session, on every node at once", s.endSession)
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

func (s *Server) viewUser(st *fleet.State, u *people.User) User {
	v := User{ID: u.ID, Name: u.Name, Role: u.Role, Disabled: u.Disabled, CreatedAt: u.CreatedAt, ChangedAt: u.ChangedAt,
		Suspended: !st.HasAccess(u, s.cfg.Now()), TiedTo: u.TiedTo}
	if id := u.Identity; id != nil {
		v.SSO = &UserAtProvider{Issuer: id.Issuer, Subject: id.Subject, Groups: id.Groups, AccessEnds: st.AccessEnds(u), Rechecked: u.RefreshToken != ""}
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

func (s *Server) listUsers(context.Context, *struct{}) (*struct{ Body UserList }, error) {
	list := UserList{Users: []User{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, u := range st.Users() {
			list.Users = append(list.Users, s.viewUser(st, u))
		}
	})
	return &struct{ Body UserList }{list}, nil
}

// userNamed finds a user by id or name.
func (s *Server) userNamed(word string) (u *people.User, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if u = st.User(word); u == nil {
			u = st.UserByName(word)
		}
	})
	if u == nil {
		return nil, NewProblem(http.StatusNotFound, "there is no user "+clip(word))
	}
	return u, nil
}

func (s *Server) showUser(result any) (*userOut, error) {
	u, ok := result.(*people.User)
	if !ok {
		return nil, fmt.Errorf("the cluster answered with %T for a user", result)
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
	return NewProblem(http.StatusForbidden, "a token cannot "+what+"; sign in")
}

func (s *Server) createUser(ctx context.Context, in *struct{ Body NewUser }) (*userOut, error) {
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
	Body UserChange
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
		return nil, fieldProblem("", "nothing to change: give role, disabled or password")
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

func (s *Server) listSessions(ctx context.Context, _ *struct{}) (*struct{ Body SessionList }, error) {
	list := SessionList{Sessions: []Session{}}
	own := auth.CallerOf(ctx).Session
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, e := range st.Sessions(s.cfg.Now()) {
			v := Session{ID: e.ID, User: people.LocalName, Role: e.Role, From: e.From, Own: e.ID == own, CreatedAt: e.CreatedAt, SeenAt: e.SeenAt, ExpiresAt: e.ExpiresAt}
			if u := st.User(e.UserID); u != nil {
				v.User, v.Role = u.Name, u.Role
			}
			list.Sessions = append(list.Sessions, v)
		}
	})
	return &struct{ Body SessionList }{list}, nil
}

func (s *Server) endSession(ctx context.Context, in *userID) (*nothing, error) {
	known := false
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, e := range st.Sessions(s.cfg.Now()) {
			known = known || e.ID == in.ID
		}
	})
	if !known {
		return nil, NewProblem(http.StatusNotFound, "there is no session "+clip(in.ID))
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.EndSession{ID: in.ID, By: who(ctx)})
	return nil, err
}

func (s *Server) viewToken(st *fleet.State, t *people.APIToken) APIToken {
	v := APIToken{ID: t.ID, Name: t.Name, Role: t.Role, By: t.By, CreatedAt: t.CreatedAt, ExpiresAt: t.ExpiresAt, Suspended: st.Suspended(t, s.cfg.Now())}
	if u := st.User(t.UserID); u != nil {
		v.User = u.Name
	}
	return v
}

func (s *Server) listTokens(context.Context, *struct{}) (*struct{ Body APITokenList }, error) {
	list := APITokenList{Tokens: []APIToken{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, t := range st.APITokens(s.cfg.Now()) {
			list.Tokens = append(list.Tokens, s.viewToken(st, t))
		}
	})
	return &struct{ Body APITokenList }{list}, nil
}

func (s *Server) createToken(ctx context.Context, in *struct{ Body NewAPIToken }) (*struct{ Body CreatedAPIToken }, error) {
	if err := noToken(ctx, "create another token"); err != nil {
		return nil, err
	}
	if !printable(in.Body.Name, 64) {
		return nil, fieldProblem("name", "a token's name must be printable and at most 64 bytes long")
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
		return nil, fmt.Errorf("the cluster answered with %T for an API token", out)
	}
	made := CreatedAPIToken{Key: key}
	s.cfg.Cluster.View(func(st *fleet.State) { made.APIToken = s.viewToken(st, t) })
	return &struct{ Body CreatedAPIToken }{made}, nil
}

func (s *Server) deleteToken(ctx context.Context, in *userID) (*nothing, error) {
	var exact bool
	var named []string
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, t := range st.APITokens(s.cfg.Now()) {
			exact = exact || t.ID == in.ID
			if t.Name == in.ID {
				named = append(named, t.ID)
			}
		}
	})
	id := in.ID
	if !exact && len(named) > 0 {
		if id = named[0]; len(named) > 1 { // old data may have duplicate names
			return nil, NewProblem(http.StatusConflict, fmt.Sprintf("there are %d tokens named %s: %s; choose one by its ID", len(named), clip(in.ID), strings.Join(named, ", ")))
		}
	}
	_, err := s.cfg.Cluster.Propose(ctx, fleet.DeleteAPIToken{ID: id, By: who(ctx)})
	return nil, err
}

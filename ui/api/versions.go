package api

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// conditionalRoutes accept If-Match and If-None-Match. Their handlers call proposeIf.
var conditionalRoutes = []string{
	"PUT /presets/{name}", "DELETE /presets/{name}",
	"PUT /pools/{name}", "DELETE /pools/{name}",
	"PUT /webhooks/{name}", "PATCH /webhooks/{name}", "DELETE /webhooks/{name}",
	"PUT /expectations/{name}", "DELETE /expectations/{name}",
	"PUT /bmc-networks", "DELETE /bmc-networks",
	"POST /profiles", "DELETE /profiles/{name}",
	"POST /images", "DELETE /images/{name}",
	"PUT /sso", "DELETE /sso",
	"PUT /policy",
}

func isConditional(pattern string) bool {
	return slices.Contains(conditionalRoutes, strings.Replace(pattern, " /api/v1", " ", 1))
}

// describePreconditions adds the headers to the documentation of an operation that accepts them.
func describePreconditions(op *huma.Operation) {
	if !isConditional(op.Method + " " + op.Path) {
		return
	}
	text := &huma.Schema{Type: huma.TypeString}
	op.Parameters = append(op.Parameters, &huma.Param{Name: "If-Match", In: "header", Schema: text,
		Description: "The object's ETag when you read it. Returns 412 if the object was changed or deleted since then"})
	if op.Method == http.MethodPut || op.Method == http.MethodPost {
		op.Parameters = append(op.Parameters, &huma.Param{Name: "If-None-Match", In: "header", Schema: text,
			Description: "With *, returns 412 if the object already exists"})
	}
}

// withPrecondition puts the version that a request requires into its commands.
func withPrecondition(r *http.Request, pattern string) (*http.Request, error) {
	match, noneMatch := r.Header.Values("If-Match"), r.Header.Values("If-None-Match")
	if len(match)+len(noneMatch) == 0 || !isConditional(pattern) {
		return r, nil
	}
	version, ok := parsePrecondition(match, noneMatch)
	if !ok {
		return r, types.NewProblem(http.StatusBadRequest,
			"invalid precondition; send either If-Match with one ETag, or If-None-Match: *")
	}
	return r.WithContext(withVersion(r.Context(), version)), nil
}

func parsePrecondition(match, noneMatch []string) (version string, ok bool) {
	const maxVersion = 64
	switch {
	case len(match)+len(noneMatch) != 1:
		return "", false
	case len(noneMatch) == 1:
		return fleet.VersionAbsent, noneMatch[0] == "*"
	case match[0] == "*":
		return fleet.VersionAny, true
	}
	// A proxy that compresses a response marks its ETag as weak.
	version = strings.Trim(strings.TrimPrefix(match[0], "W/"), `"`)
	return version, version != "" && printable(version, maxVersion) && !strings.ContainsAny(version, `",()`)
}

func withVersion(ctx context.Context, version string) context.Context {
	origin := fleet.OriginOf(ctx)
	origin.IfVersion = version
	return fleet.WithOrigin(ctx, origin)
}

// hasPrecondition reports whether the caller has said what it expects to replace, which makes a replace field needless.
func hasPrecondition(ctx context.Context) bool { return fleet.OriginOf(ctx).IfVersion != "" }

// proposeIf proposes a command under the context's precondition, which the rules check.
func (s *Server) proposeIf(ctx context.Context, body fleet.Body) (any, error) {
	return s.cfg.Cluster.Propose(ctx, body)
}

// proposeChecked is proposeIf for a command that depends on the object that it replaces, which target identifies.
// If the caller gave no precondition, the command requires the version that decide has seen. If that was outdated, the
// refusal has brought this node up to date, and decide runs again.
func (s *Server) proposeChecked(ctx context.Context, target fleet.Body, decide func() (fleet.Body, error)) (any, error) {
	const maxTries = 50
	for try := 1; ; try++ {
		required := fleet.OriginOf(ctx).IfVersion
		if required == "" {
			s.cfg.Cluster.View(func(st *fleet.State) { required = st.TargetVersion(target) })
		}
		body, err := decide()
		if err != nil {
			return nil, err
		}
		result, err := s.proposeIf(withVersion(ctx, required), body)
		if !fleet.IsVersionConflict(err) || hasPrecondition(ctx) || try == maxTries {
			return result, err
		}
	}
}

// addETag is a huma transformer that repeats an object's version in the header.
func addETag(ctx huma.Context, _ string, body any) (any, error) {
	var version string
	switch v := body.(type) {
	case types.Preset:
		version = v.Version
	case types.MachinePool:
		version = v.Version
	case types.Webhook:
		version = v.Version
	case types.Expectation:
		version = v.Version
	case types.BMCNetwork:
		version = v.Version
	case types.Profile:
		version = v.Version
	case types.SSOStatus:
		version = v.Version
	case types.ErasePolicy:
		version = v.Version
	}
	if version != "" {
		ctx.SetHeader("ETag", `"`+version+`"`)
	}
	return body, nil
}

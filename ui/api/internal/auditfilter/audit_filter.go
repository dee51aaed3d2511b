// Package auditfilter selects the audit records that a request asks for.
package auditfilter

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

type Filter struct {
	Limit   int       `query:"limit" minimum:"1" maximum:"10000" default:"200"`
	By      string    `query:"by" maxLength:"256" doc:"Name of the user who performed the action"`
	Machine string    `query:"machine" maxLength:"256" doc:"Machine ID, name, MAC or serial. For a forgotten machine, use its ID, serial or former name"`
	Batch   string    `query:"batch" maxLength:"64"`
	Words   string    `query:"q" maxLength:"256" doc:"Search terms. All must appear in the record text, serials, IDs or client address. Different forms of the word erase match each other"`
	Kinds   []string  `query:"kind" maxItems:"100" doc:"Return only these record kinds, such as user.created, or all kinds for a subject, such as user. GET /audit/summary lists the kinds"`
	Since   time.Time `query:"since" doc:"Only records at or after this time"`
	Until   time.Time `query:"until" doc:"Only records before this time"`
	Before  uint64    `query:"before" doc:"Return only records with a sequence number lower than this value, for paging"`
	Fold    bool      `query:"fold" doc:"Collapse the audit records of each batch into its approvals, or into a single record if it has none"`
}

// Check refuses a filter that could only find nothing, which would look as if nothing had happened.
func (in *Filter) Check() error {
	kinds := audit.Kinds()
	for _, want := range in.Kinds {
		if !slices.ContainsFunc(kinds, func(kind string) bool { return isOfKind(kind, want) }) {
			return queryProblem("kind", fmt.Sprintf("unknown audit record kind %.60q; use one of %s, or a full kind such as user.created",
				want, strings.Join(auditSubjects(kinds), ", ")))
		}
	}
	if !in.Until.IsZero() && in.Until.Before(in.Since) {
		return queryProblem("until", "until must not be earlier than since")
	}
	return nil
}

func queryProblem(parameter, message string) *types.Problem {
	p := types.NewProblem(http.StatusBadRequest, message)
	p.Errors = []types.FieldError{{Location: "query." + parameter, Message: message}}
	return p
}

func auditSubjects(sortedKinds []string) (subjects []string) {
	for _, kind := range sortedKinds {
		subject, _, _ := strings.Cut(kind, ".")
		subjects = append(subjects, subject)
	}
	return slices.Compact(subjects)
}

// membershipKinds are about a node, although their stored subject is the cluster.
var membershipKinds = []string{"cluster.node_removed", "cluster.voter_made", "cluster.standby_made", "cluster.promotion_cleared"}

// isOfKind reports whether want is the kind or its subject.
func isOfKind(kind, want string) bool {
	if want == "node" && slices.Contains(membershipKinds, kind) {
		return true
	}
	return kind == want || strings.HasPrefix(kind, want+".")
}

// Keeps reports whether a record passes the filter. machine is the one that in.Machine names, or nil.
// The checks that need the sentence come last.
func (in *Filter) Keeps(r *audit.Record, machine *fleet.Machine) bool {
	switch {
	case in.By != "" && !auditIsBy(r, in.By):
		return false
	case in.Batch != "" && r.Batch != in.Batch:
		return false
	case r.At.Before(in.Since):
		return false
	case !in.Until.IsZero() && !r.At.Before(in.Until):
		return false
	case in.Machine != "" && !auditIsAbout(r, machine, in.Machine):
		return false
	case len(in.Kinds) > 0 && !auditIsOfKind(r, in.Kinds):
		return false
	}
	return in.Words == "" || auditMentions(r, strings.Fields(strings.ToLower(in.Words)))
}

// auditIsBy also counts the approvals of a user's API tokens.
func auditIsBy(r *audit.Record, name string) bool {
	if strings.EqualFold(r.By, name) {
		return true
	}
	if !bytes.Contains(r.Args, []byte(`"token_owner"`)) { // which saves decoding every record
		return false
	}
	owner, _ := r.Values()["token_owner"].(string)
	return strings.EqualFold(owner, name)
}

func auditIsOfKind(r *audit.Record, wanted []string) bool {
	kind := r.LikelyKind()
	return slices.ContainsFunc(wanted, func(want string) bool { return isOfKind(kind, want) })
}

// auditIsAbout reports whether a record is about m, which may be nil, or about a machine that went by
// this key at the time.
func auditIsAbout(r *audit.Record, m *fleet.Machine, key string) bool {
	switch {
	case m != nil && r.Machine == m.ID:
		return true
	case r.Machine == key, r.Task == key, strings.EqualFold(r.Serial, key):
		return true
	case r.Machine == "" && r.Task == "":
		return false
	case r.Kind != "" && !bytes.Contains(bytes.ToLower(r.Args), []byte(strings.ToLower(key))):
		return false // which saves wording every record for a machine's page
	}
	for word := range strings.FieldsSeq(r.Sentence()) {
		if strings.EqualFold(strings.Trim(word, "(),:;"), key) {
			return true
		}
	}
	return false
}

// formsOfErase are found by one another: people ask who erased a disk, and sentences say who approved erasing it.
var formsOfErase = []string{"erase", "erased", "erases", "erasing", "erasure"}

// auditMentions reports whether a record contains all of the lower-case words.
func auditMentions(r *audit.Record, words []string) bool {
	fields := append([]string{r.Sentence(), r.By, r.From, r.User, r.Serial, r.Machine, r.Task, r.Batch}, r.Disks...)
	text := strings.ToLower(strings.Join(fields, " "))
	for _, word := range words {
		forms := []string{word}
		if slices.Contains(formsOfErase, word) {
			forms = formsOfErase
		}
		if !slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(text, form) }) {
			return false
		}
	}
	return true
}

package api

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/internal/openapi"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/certificate"
)

type listCertificatesIn struct {
	Of     string `query:"of" maxLength:"300" doc:"Return only certificates for this machine (name, ID, MAC, serial or asset tag), disk (serial or WWN), task ID or batch ID"`
	Before uint64 `query:"before" doc:"Return only certificates with a number lower than this value, for paging"`
	Limit  int    `query:"limit" default:"200" minimum:"1" maximum:"1000"`
}

func (s *Server) certificateRoutes() {
	route(s, http.MethodGet, "/certificates", 200, auth.Viewer, "List erase certificates, newest first, including those for forgotten machines", s.listCertificates)
	file := s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[certificate.CertificateFile](), true, "")
	s.certificateFile("/certificates/{number}", "Get a signed erase certificate", "application/json", "json", file, certificate.JSON)
	s.certificateFile("/certificates/{number}/page", "Get a signed erase certificate as a printable page", "text/html", "html",
		&huma.Schema{Type: huma.TypeString}, certificate.Page)
}

func (s *Server) listCertificates(_ context.Context, in *listCertificatesIn) (*struct{ Body types.CertificateList }, error) {
	list := types.CertificateList{Certificates: []types.CertificateSummary{}, Limit: fleet.MaxCertificates}
	s.cfg.Cluster.View(func(st *fleet.State) {
		all := st.Certificates()
		list.Kept, list.Dropped = len(all), st.CertificatesIssued()-uint64(len(all))
		if in.Of != "" {
			all, list.Ambiguous = searchCertificates(st, all, in.Of)
		}
		for _, e := range slices.Backward(all) {
			if in.Before != 0 && e.Number >= in.Before {
				continue
			}
			if len(list.Certificates) == in.Limit {
				list.NextBefore = list.Certificates[in.Limit-1].Number
				break
			}
			list.Certificates = append(list.Certificates, summarizeCertificate(st, e))
		}
	})
	return &struct{ Body types.CertificateList }{list}, nil
}

// searchCertificates finds those that name the word, and those of the machine that it names today.
// Names are given again and disks move, so these may be of several machines.
func searchCertificates(st *fleet.State, all []*fleet.EraseCertificate, word string) (found []*fleet.EraseCertificate, ambiguous bool) {
	var first fleet.CertifiedMachine
	today, _ := findMachine(st, word) // certificates outlive machines
	if today != nil {
		first = fleet.CertifiedMachine{ID: today.ID, Serial: today.IDs.Serial, UUID: today.IDs.UUID}
	}
	for _, e := range all {
		isOfToday := today != nil && st.IsCertificateOf(e, today)
		if !isOfToday && !e.Names(word) {
			continue
		}
		found = append(found, e)
		if first.ID == "" {
			first = e.Machine
		}
		ambiguous = ambiguous || !isOfToday && !sameHardware(first, e.Machine)
	}
	return found, ambiguous
}

// sameHardware also recognises a machine that was forgotten and has come back with a new id.
func sameHardware(a, b fleet.CertifiedMachine) bool {
	hasIDs := a.Serial != "" || a.UUID != ""
	return a.ID == b.ID || (hasIDs && a.Serial == b.Serial && a.UUID == b.UUID)
}

func summarizeCertificate(st *fleet.State, e *fleet.EraseCertificate) types.CertificateSummary {
	caveat := st.CaveatOf(e)
	return types.CertificateSummary{Number: e.Number, Result: e.Result, Title: certificate.Title(e), Statement: certificate.Statement(e),
		Method: e.Method, Machine: e.Machine, Erased: len(e.Erased), NotErased: len(certificate.NotErased(e)), TaskID: e.TaskID, EndedAt: e.EndedAt,
		Forgotten: st.Machine(e.Machine.ID) == nil, UsedSince: caveat != nil && caveat.Kind == fleet.CaveatInstalled,
		Caveat: caveat, Warning: certificate.Warning(caveat)}
}

// certificateFile registers the route of one kind of file.
func (s *Server) certificateFile(path, summary, mediaType, extension string, schema *huma.Schema,
	write func(*fleet.EraseCertificate, certificate.Signer) ([]byte, error)) {
	s.raw(&huma.Operation{
		OperationID: openapi.OperationID(http.MethodGet, path), Method: http.MethodGet, Path: "/api/v1" + path, Tags: []string{"certificates"}, DefaultStatus: 200,
		Summary: summary, Description: "The signature covers every byte, so store the response unmodified. Check it with lpmos machine certificate verify. " +
			"If the certificate may no longer reflect the state of the disks, the Lpmos-Caveat header contains the caveat kind.",
		Parameters: []*huma.Param{{Name: "number", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeInteger}}},
		Responses:  map[string]*huma.Response{"200": {Description: "Certificate file", Content: map[string]*huma.MediaType{mediaType: {Schema: schema}}}},
	}, auth.Viewer, func(ctx huma.Context) {
		_, w := humago.Unwrap(ctx)
		e, key, err := s.certificateAndKey(ctx.Param("number"))
		if err != nil {
			s.problem(err).WriteTo(w)
			return
		}
		file, err := write(e, key)
		if err != nil {
			s.problem(err).WriteTo(w)
			return
		}
		var caveat *fleet.Caveat
		s.cfg.Cluster.View(func(st *fleet.State) { caveat = st.CaveatOf(e) })
		if caveat != nil {
			w.Header().Set("Lpmos-Caveat", string(caveat.Kind))
		}
		w.Header().Set("Content-Type", mediaType)
		w.Header().Set("Content-Disposition", `attachment; filename="`+certificate.FileName(e, extension)+`"`)
		_, _ = w.Write(file) // fails only if the client has gone
	})
}

func (s *Server) certificateAndKey(word string) (*fleet.EraseCertificate, certificate.Signer, error) {
	number, _ := strconv.ParseUint(word, 10, 64) // none has the number 0
	var e *fleet.EraseCertificate
	var issued uint64
	s.cfg.Cluster.View(func(st *fleet.State) { e, issued = st.Certificate(number), st.CertificatesIssued() })
	switch {
	case e == nil && number > 0 && number < issued:
		return nil, nil, types.NewProblem(http.StatusNotFound,
			fmt.Sprintf("certificate %d was deleted because the cluster keeps at most %d certificates; retrieve it from an older backup", number, fleet.MaxCertificates))
	case e == nil:
		return nil, nil, types.NewProblem(http.StatusNotFound, "certificate "+clip(word)+" not found")
	case s.cfg.Signer == nil:
		return nil, nil, types.NewProblem(http.StatusServiceUnavailable, "this node has no certificate signing key")
	}
	key, err := s.cfg.Signer()
	if err != nil {
		return nil, nil, types.NewProblem(http.StatusServiceUnavailable, "failed to sign the certificate: "+err.Error())
	}
	return e, key, nil
}

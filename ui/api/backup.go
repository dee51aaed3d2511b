package api

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func (s *Server) backupRoutes() {
	op := huma.Operation{
		OperationID: "get-backup", Method: http.MethodGet, Path: "/api/v1/backup", Tags: []string{"backup"}, DefaultStatus: 200,
		Summary: "Download a backup of the cluster state",
		Description: "The file is complete only if the HTTP response ends normally. " +
			"Its integrity is checked on restore.",
		Responses: map[string]*huma.Response{"200": fileResponse()},
	}
	s.raw(&op, auth.Admin, func(ctx huma.Context) {
		r, w := humago.Unwrap(ctx)
		s.backup(w, r)
	})
	route(s, http.MethodPost, "/backup/encrypted", 200, auth.Admin, "Download a backup, encrypted with a passphrase", s.encryptedBackup)
	s.api.OpenAPI().Paths["/api/v1/backup/encrypted"].Post.Responses["200"] = fileResponse()
	route(s, http.MethodGet, "/backup/status", 200, auth.Viewer, "Get the time of the last backup", s.backupStatus)
	route(s, http.MethodPost, "/backup/failures", 204, auth.Admin, "Report that a downloaded backup was not saved", s.reportFailedBackup)
	route(s, http.MethodPost, "/backup/scheduled", 204, auth.Admin, "Report the result of a scheduled backup", s.reportScheduledBackup)
}

// encryptedBackup builds the whole file in memory. The response then has a length, by which a client notices a
// truncated download even behind an HTTP/1.0 proxy.
func (s *Server) encryptedBackup(ctx context.Context, in *struct{ Body types.BackupRequest }) (*huma.StreamResponse, error) {
	if s.cfg.Membership == nil || s.cfg.EncryptBackup == nil {
		return nil, errNoCluster()
	}
	// lpmos restore reads one line and trims it, so it could not open a file with any other passphrase.
	passphrase := strings.TrimSpace(in.Body.Passphrase)
	if strings.ContainsFunc(passphrase, unicode.IsControl) {
		return nil, fieldProblem("passphrase", "the passphrase must be one line, without tabs or other control characters")
	}
	done, err := s.beginDownload(ctx)
	if err != nil {
		return nil, err
	}
	defer done()

	began := s.cfg.Now() // a recovery key that is stored from now on may be missing
	var file bytes.Buffer
	encrypter, err := s.cfg.EncryptBackup(&file, passphrase)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.cfg.Membership.Backup(ctx, encrypter), encrypter.Close()); err != nil {
		return nil, err
	}
	// Only now, so that a crash while the file is built does not count as a backup.
	recordFailure, err := s.recordBackup(ctx, s.newBackupID(), began, true)
	if err != nil {
		return nil, types.NewProblem(http.StatusConflict,
			"the download cannot be recorded in the audit log: "+err.Error()+". Use lpmos backup instead")
	}
	return &huma.StreamResponse{Body: func(response huma.Context) {
		if err := sendFile(response, s.downloadName("lpmos", "age"), file.Bytes()); err != nil {
			recordFailure()
			return
		}
		s.setScheduleProblem("")
	}}, nil
}

// backup streams the file. An error before the first byte becomes a problem response; after it, only
// an aborted connection can signal that the file is incomplete.
func (s *Server) backup(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Membership == nil {
		errNoCluster().WriteTo(w)
		return
	}
	// The server's timeouts suit small responses. A writer without deadlines has none to lift.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	out := &backupWriter{w: w, name: s.downloadName("lpmos", "backup")}
	recordFailure := func() {}
	if r.Method != http.MethodHead {
		var err error
		id := s.newBackupID()
		recordFailure, err = s.recordBackup(r.Context(), id, s.cfg.Now(), false)
		if err != nil { // a full disk or an unfinished upgrade is when a backup is needed most
			s.log.Warn("failed to record a backup in the audit log", "by", who(r.Context()), "reason", err)
		} else {
			w.Header().Set(types.BackupIDHeader, id)
		}
	}
	err := s.cfg.Membership.Backup(r.Context(), out)
	if err == nil {
		return
	}
	recordFailure()
	if !out.begun {
		s.problem(err).WriteTo(w)
		return
	}
	if !errors.Is(err, context.Canceled) {
		s.log.Error("backup interrupted", "error", err)
	}
	panic(http.ErrAbortHandler)
}

// backupWriter sends the headers with the first data.
type backupWriter struct {
	w     http.ResponseWriter
	name  string
	begun bool
}

func (b *backupWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil // nothing is sent yet, so an error can still be reported
	}
	if !b.begun {
		b.begun = true
		h := b.w.Header()
		h.Set("Content-Type", "application/octet-stream")
		h.Set("Content-Disposition", `attachment; filename="`+b.name+`"`)
	}
	return b.w.Write(p)
}

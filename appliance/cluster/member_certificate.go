package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

const (
	// renewalCheck is how often the node checks whether its certificate is due. It is short because
	// the clock may be corrected at any time.
	renewalCheck = 2 * time.Second
	// renewPath is where a peer asks this node to renew, and renewTime how long it waits.
	renewPath = "/x/certificate/renew"
	renewTime = 10 * time.Second
)

// KeepCertificate renews this node's certificate when it is due.
func (m *Member) KeepCertificate(ctx context.Context) error {
	var logged time.Time
	for {
		if err := m.renewIfDue(m.Now()); err != nil && time.Since(logged) > time.Hour {
			m.log.Error("cannot renew this node's certificate; run lpmos doctor", "ends", m.Identity.Certificate().Leaf.NotAfter, "err", err)
			logged = time.Now()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(renewalCheck):
		}
	}
}

// CAHealth reports whether the cluster's CA and this node's certificate are valid now.
func (m *Member) CAHealth(dataDir string) []service.Report {
	report := service.Report{Service: service.Certificates, State: service.OK}
	report.Problem, report.Fix = m.Identity.CAProblem(dataDir, m.Now())
	expires := m.Identity.Certificate().Leaf.NotAfter
	if report.Problem == "" && m.Now().After(expires) {
		report.Problem = "the node certificate expired on " + expires.UTC().Format(time.DateOnly) + " and has not been renewed"
		report.Fix = "run sudo lpmos node renew on the node, which renews it or says why it cannot"
	}
	if report.Problem != "" {
		report.State = service.Down
	}
	return []service.Report{report}
}

func (m *Member) renewIfDue(now time.Time) error {
	if !m.Identity.Due(now) {
		return nil
	}
	return m.renew(now)
}

// renew works from local state, so it needs no majority.
func (m *Member) renew(now time.Time) error {
	m.renewing.Lock()
	defer m.renewing.Unlock()
	record := Record(m.Node)
	if record.ID == "" {
		return errors.New("the cluster CA key is not in the Raft log yet")
	}
	if err := m.Identity.Renew(record.CACert, record.Sealed, now); err != nil {
		return err
	}
	m.log.Info("renewed this node's certificate", "ends", m.Identity.Certificate().Leaf.NotAfter)
	return nil
}

// renewal is a node's answer to a request to renew.
type renewal struct {
	Expires time.Time `json:"expires"`
	Error   string    `json:"error,omitempty"`
}

func (m *Member) renewOnRequest() renewal {
	if err := m.renew(m.Now()); err != nil {
		return renewal{Error: err.Error() + "; run lpmos doctor on that node"}
	}
	return renewal{Expires: m.Identity.Certificate().Leaf.NotAfter}
}

// Renew makes a member renew its certificate now, and returns when the new one expires.
func (m *Member) Renew(ctx context.Context, id, by string) (time.Time, error) {
	members := m.Status().Members
	i := slices.IndexFunc(members, func(peer roster.Member) bool { return peer.ID == id })
	if i < 0 {
		return time.Time{}, rejected(fleet.NotFound, "node %s not found; see lpmos node list", id)
	}
	name := members[i].Name
	m.log.Info("certificate renewal requested", "node", name, "by", by)
	answer, err := m.askToRenew(ctx, id)
	switch {
	case err != nil:
		return time.Time{}, rejected(fleet.Conflict, "%s is not responding (%v); start the node and run lpmos node renew %s again", name, withoutURL(err), name)
	case answer.Error != "":
		return time.Time{}, rejected(fleet.Conflict, "%s failed to renew its certificate: %s", name, answer.Error)
	}
	return answer.Expires, nil
}

func (m *Member) askToRenew(ctx context.Context, id string) (answer renewal, err error) {
	if id == m.ID() {
		return m.renewOnRequest(), nil
	}
	client, base, err := m.Call(id)
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, renewTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+renewPath, nil)
	if err != nil {
		return answer, err
	}
	res, err := client.Do(req)
	if err != nil {
		return answer, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		answer.Error = "the node returned " + res.Status + "; see lpmos node status"
		return answer, nil
	}
	err = json.NewDecoder(io.LimitReader(res.Body, 4<<10)).Decode(&answer)
	return answer, err
}

// withRenewal adds requests to renew to the calls that this node answers.
func (m *Member) withRenewal(others http.Handler) http.Handler {
	mux := http.NewServeMux()
	if others != nil {
		mux.Handle("/", others)
	}
	mux.HandleFunc("POST "+renewPath, func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-m.opened:
			_ = json.NewEncoder(w).Encode(m.renewOnRequest()) // fails only if the peer has gone
		case <-r.Context().Done():
		}
	})
	return mux
}

// withExpiry adds the certificates' dates to what this node tells its peers.
func (m *Member) withExpiry(describe func() roster.Described) func() roster.Described {
	return func() (d roster.Described) {
		if describe != nil {
			d = describe()
		}
		d.CertificateExpires, d.AuthorityExpires = m.Identity.Certificate().Leaf.NotAfter, m.Identity.CA.NotAfter
		return d
	}
}

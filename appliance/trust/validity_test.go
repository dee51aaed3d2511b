package trust

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

func TestAFirstStartWithAWrongClockLeavesUsableCertificates(t *testing.T) {
	t.Parallel()
	today := Earliest.AddDate(1, 0, 0)
	for _, wrong := range []time.Time{time.Unix(5, 0), today.AddDate(-9, 0, 0), today.AddDate(2, 0, 0), today.AddDate(70, 0, 0)} {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("created in %d: %v", wrong.Year(), err)
			}
		}
		id, err := Found(t.TempDir(), "", wrong)
		check(err)
		ca, err := OpenCA(id.Cluster, id.CA.Raw, id.Founding(), id.Secret)
		check(err)
		grant, err := ca.NewGrantKey(wrong)
		check(err)
		roots := x509.NewCertPool()
		roots.AddCert(id.CA)
		for _, now := range []time.Time{wrong, today} {
			if id.Due(now) {
				check(id.Renew(id.CA.Raw, id.Founding(), now))
			}
			dashboard, err := id.ForPeople(id.CA.Raw, id.Founding(), []string{"localhost"}, now)
			check(err)
			for _, cert := range []*x509.Certificate{id.Certificate().Leaf, dashboard.Leaf, grant.cert} {
				_, err := cert.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now})
				check(err)
			}
		}
	}
}

func TestAWrongClockIsToldFromAMisdatedCA(t *testing.T) {
	t.Parallel()
	today, epoch := Earliest.AddDate(1, 0, 0), time.Unix(5, 0)
	for _, c := range []struct {
		created, now time.Time
		cause, fix   string
	}{
		{today, today, "", ""},
		{today, epoch, "system time (1970-01-01) is wrong", "timedatectl"},
		{epoch, today, "created while the clock was wrong (1970-01-01)", "lpmos restore"},
		{today.AddDate(2, 0, 0), today, "created while the clock was ahead", "lpmos restore"},
		{today, today.AddDate(11, 0, 0), "the cluster CA expired", "lpmos restore"},
	} {
		asReleased := &x509.Certificate{NotBefore: c.created.Add(-backdated), NotAfter: c.created.Add(caLife)}
		problem, fix := (&Identity{CA: asReleased}).CAProblem("/data", c.now)
		if (problem == "") != (c.cause == "") || !strings.Contains(problem, c.cause) || !strings.Contains(fix, c.fix) {
			t.Errorf("got %q and %q, want %+v", problem, fix, c)
		}
	}
}

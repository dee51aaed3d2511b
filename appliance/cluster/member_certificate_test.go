package cluster

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestACertificateFromTheFutureIsRenewedWithoutAMajority(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	n1.close()
	if err := n2.renew(time.Now().AddDate(0, 0, 75)); err != nil {
		t.Fatal(err)
	}
	n2.watching.Go(func() { _ = n2.KeepCertificate(t.Context()) })
	testkit.Until(t, "it is valid", func() bool { return n2.Identity.Certificate().Leaf.NotBefore.Before(time.Now()) })
}

func TestAPeerRenewsOnRequest(t *testing.T) {
	t.Parallel()
	n1, n2 := pair(t)
	before := n2.Identity.Certificate()
	expires, err := n1.Renew(t.Context(), n2.ID(), "test")
	if err != nil || n2.Identity.Certificate() == before {
		t.Fatalf("n2 did not renew: %v", err)
	}
	testkit.Until(t, "n1 shows the date", func() bool { return n1.Status().Members[1].Described.CertificateExpires.Equal(expires) })
	n2.close()
	_, err = n1.Renew(t.Context(), n2.ID(), "test")
	wantError(t, err, "n2 is not responding")
}

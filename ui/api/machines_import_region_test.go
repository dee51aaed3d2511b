package api_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestAHostListSetsOnlyTheRegionsOfNodesUnlessAsked(t *testing.T) {
	t.Parallel()
	_, s := newGallery(t)
	const list = "Name,MAC,Region\nnear,020000080001,dc1\nfar,020000080002,EMEA\n"
	exported := func() string { return call(s, "GET", "/api/v1/machines/export?format=yaml", "").Body.String() }

	out := importList(t, s, "", list)
	if out.Added != 2 || !strings.Contains(fmt.Sprint(out.Warnings), "EMEA") {
		t.Errorf("got %+v, want two machines and a warning about EMEA", out)
	}
	if got := exported(); strings.Contains(got, "EMEA") || !strings.Contains(got, "region: dc1") {
		t.Errorf("got %s, want the region dc1 and not EMEA", got)
	}
	out = importList(t, s, "?column=Region%3Dregion", list)
	if got := exported(); out.Changed != 1 || !strings.Contains(got, "region: EMEA") {
		t.Errorf("with the column assigned: got %+v and %s, want EMEA to be set", out, got)
	}
}

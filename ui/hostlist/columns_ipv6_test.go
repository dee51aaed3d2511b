package hostlist

import "testing"

func TestAColumnThatWasALabelStaysOne(t *testing.T) {
	t.Parallel()
	for _, asLabels := range []bool{false, true} {
		list, err := ReadWith([]byte("mac,gateway6\n52:54:00:00:00:01,fe80::1\n"), Options{UnknownAsLabels: asLabels})
		if err != nil {
			t.Fatal(err)
		}
		host := list.Rows[0]
		if (host.Labels["gateway6"] == "fe80::1") != asLabels || (host.Gateway6 == "fe80::1") == asLabels {
			t.Errorf("with unknown columns as labels %t: %+v", asLabels, host)
		}
	}
}

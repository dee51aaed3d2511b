package fleet

import "testing"

func TestTheFirstAuthorityForFirmwareIsKept(t *testing.T) {
	r := newRig(t)
	key := func(cluster string, n byte) PutFirmwareKey {
		return PutFirmwareKey{ClusterID: cluster, Cert: []byte{n}, Sealed: []byte{n}}
	}
	r.must(PutCluster{Cluster{ID: "c1"}})
	r.refused(Conflict, key("c1", 1)) // nodes that do not know it would stop
	r.must(RaiseLevel{Level: LevelRacks})
	r.refused(Conflict, key("c2", 1))
	r.refused(Invalid, PutFirmwareKey{ClusterID: "c1", Cert: []byte{1}})
	r.must(key("c1", 1), key("c1", 2))
	if c := r.s.Cluster(); c.FirmwareCert[0] != 1 || c.FirmwareSealed[0] != 1 {
		t.Errorf("the cluster is %+v", c)
	}
}

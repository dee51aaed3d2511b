package fleet

// PutFirmwareKey stores the certificate authority that people enrol in firmware, with its key
// encrypted. The first one wins, or every machine would need enrolling again. The result is a
// *Cluster.
type PutFirmwareKey struct {
	ClusterID string
	Cert      []byte // DER
	Sealed    []byte
}

func (b PutFirmwareKey) apply(s *State, _ Command) (any, error) {
	switch {
	case s.level < LevelRacks:
		return nil, refuse(Conflict, "not all nodes support HTTPS boot yet: upgrade them first")
	case s.cluster == nil || s.cluster.ID != b.ClusterID:
		return nil, refuse(Conflict, "the key belongs to another cluster, %s", b.ClusterID)
	case len(b.Cert) == 0 || len(b.Sealed) == 0:
		return nil, invalid("cert", "the HTTPS boot CA requires a certificate and an encrypted key")
	case len(s.cluster.FirmwareCert) > 0:
		return s.cluster, nil
	}
	cl := *s.cluster
	cl.FirmwareCert, cl.FirmwareSealed = b.Cert, b.Sealed
	s.putCluster(&cl)
	return &cl, nil
}

// PutGrantKey stores the key that signs grants, encrypted with the cluster's secret, and its
// certificate. The first one wins. The result is a *Cluster.
type PutGrantKey struct {
	ClusterID string
	Cert      []byte // DER
	Sealed    []byte
}

func (b PutGrantKey) apply(s *State, c Command) (any, error) {
	switch {
	case s.cluster == nil || s.cluster.ID != b.ClusterID:
		return nil, refuse(Conflict, "the key belongs to another cluster, %s", b.ClusterID)
	case len(b.Cert) == 0 || len(b.Sealed) == 0:
		return nil, invalid("cert", "a certificate and an encrypted key are required to sign grants")
	case len(s.cluster.GrantCert) > 0:
		return s.cluster, nil
	}
	cl := *s.cluster
	cl.GrantCert, cl.GrantSealed = b.Cert, b.Sealed
	s.putCluster(&cl)
	return &cl, nil
}

package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/appliance/trust"
)

// The CLI adds the cluster secret from the data directory, so no API route has to return it. It is an extra field of
// the header, which earlier releases ignore.

type headerWithSecret struct {
	Info
	ClusterSecret string `json:"cluster_secret,omitempty"`
}

// WithSecret returns a plain backup with the secret of the node in dataDir. The result must only be stored encrypted.
// A secret that does not open the backup's keys is refused.
func WithSecret(plain []byte, dataDir string) ([]byte, error) {
	secret, err := trust.LoadSecret(dataDir)
	if err != nil {
		return nil, err
	}
	_, state, err := ReadPlain(bytes.NewReader(plain))
	if err != nil {
		return nil, err
	}
	c := state.Cluster()
	if c == nil {
		return nil, errors.New("the cluster has no keys yet")
	}
	if _, err := trust.OpenCA(c.ID, c.CACert, c.Sealed, secret); err != nil {
		return nil, fmt.Errorf("the secret in %s is not that of cluster %s: %w", dataDir, c.ID, err)
	}

	// The node may be of another version, so its fields are kept as they are.
	line, packed, _ := bytes.Cut(plain[:int64(len(plain))-backupEndBytes], []byte("\n"))
	var header map[string]json.RawMessage
	if err := json.Unmarshal(line, &header); err != nil {
		return nil, err
	}
	header["cluster_secret"] = fmt.Appendf(nil, "%q", secret.Text())
	out, err := json.Marshal(header)
	if err != nil {
		return nil, err
	}
	out = append(append(out, '\n'), packed...)
	sum := sha256.Sum256(out)
	return append(out, backupEnd(int64(len(out)), sum[:])...), nil
}

// info returns the header with the secret where it is never printed.
func (h headerWithSecret) info() (Info, error) {
	info := h.Info
	info.HasSecret = h.ClusterSecret != ""
	if !info.HasSecret {
		return info, nil
	}
	secret, err := trust.ParseSecret(h.ClusterSecret)
	if err != nil {
		return Info{}, fmt.Errorf("%w: invalid cluster secret: %w", ErrUnusable, err)
	}
	info.secret = &secret
	return info, nil
}

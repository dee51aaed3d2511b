package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/ui/api/client"
)

// SavedLogin is the session that lpmos login saves for later commands. Only its owner can read the
// file: until it expires, the cookie is as good as the password.
type SavedLogin struct {
	Node      string    `json:"node"`                // address
	Authority Authority `json:"authority,omitempty"` // accepted at sign-in
	Cookie    string    `json:"cookie"`              // name=value
	Name      string    `json:"name"`
}

func LoginFile() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("cannot find a directory for the session file: %w", err)
	}
	return filepath.Join(dir, "lpmos", "login.json"), nil
}

// ReadLogin returns the saved session, or a zero value if there is none.
func ReadLogin() (l SavedLogin, err error) {
	path, err := LoginFile()
	if err != nil {
		return l, nil //nolint:nilerr // without a home directory nothing was saved
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &l)
	}
	if err != nil {
		return l, fmt.Errorf("cannot read the saved session %s: %w", path, err)
	}
	return l, nil
}

func (l SavedLogin) Write() error {
	path, err := LoginFile()
	if err != nil {
		return err
	}
	b, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot save the session: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("cannot save the session: %w", err)
	}
	if err := atomicfile.Write(path, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("cannot save the session: %w", err)
	}
	return nil
}

// Client returns a client with this session, which is valid on every node of the cluster.
func (l SavedLogin) Client(address string) (*client.Client, error) {
	c, err := client.New(address, l.Authority.HTTP())
	if err != nil {
		return nil, err
	}
	name, value, _ := strings.Cut(l.Cookie, "=")
	return c.With(client.Key{Cookie: &http.Cookie{Name: name, Value: value}}), nil
}

// DashboardOf asks the node for its dashboard's address. It returns "" if the node does not say.
func DashboardOf(ctx context.Context, c *client.Client) string {
	if v, err := c.Cluster(ctx); err == nil {
		for _, m := range v.Members {
			if m.ID == v.Node && m.Dashboard != "" {
				return m.Dashboard
			}
		}
	}
	return ""
}

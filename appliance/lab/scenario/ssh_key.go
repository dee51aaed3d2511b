package scenario

import (
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// sshKeyFile is the private key in a rack's directory with which one can log in to the OSes that the rack installs.
const sshKeyFile = "ssh-key"

// sshKeys returns the public half of the rack's key, which it creates on first use.
func (o *Operator) sshKeys(ctx context.Context) ([]string, error) {
	state, err := o.rack.State(ctx)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	signer, err := loadOrCreateKey(filepath.Join(state.Dir, sshKeyFile))
	if err != nil {
		return nil, fmt.Errorf("the rack's SSH key: %w", err)
	}
	return []string{string(ssh.MarshalAuthorizedKey(signer.PublicKey()))}, nil
}

func loadOrCreateKey(path string) (ssh.Signer, error) {
	text, err := os.ReadFile(path)
	if err == nil {
		return ssh.ParsePrivateKey(text)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	block, err := ssh.MarshalPrivateKey(key, "virtual rack")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
		return nil, err
	}
	return ssh.NewSignerFromKey(key)
}

// planWithLogin previews a request. It adds the rack's key only if the install would be refused without it, because
// that key replaces those of the default preset.
func (o *Operator) planWithLogin(ctx context.Context, c *client.Client, req *types.TaskRequest) (types.Preview, error) {
	p, err := c.Plan(ctx, *req)
	if err != nil || len(p.WillFail) == 0 {
		return p, err
	}
	req.Settings.SSHKeys, err = o.sshKeys(ctx)
	if err != nil {
		return p, err
	}
	return c.Plan(ctx, *req)
}

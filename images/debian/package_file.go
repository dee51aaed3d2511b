package debian

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// UnpackFile is Unpack for a .deb on this host. Nothing vouches for it but the person who names it.
func (c Cache) UnpackFile(ctx context.Context, deb string) (Package, string, error) {
	deb, err := filepath.Abs(deb) // so that no name is taken for an option
	if err != nil {
		return Package{}, "", err
	}
	sum, err := sumOf(deb)
	if err != nil {
		return Package{}, "", err
	}
	control, err := run(ctx, "", "dpkg-deb", "--field", deb)
	if err != nil {
		return Package{}, "", fmt.Errorf("not a Debian package: %w", err)
	}
	p := parseControl(control)
	p.SHA256 = sum
	dir := filepath.Join(c.Dir, "file_"+sum[:16])
	if _, err := os.Stat(dir); err == nil {
		return p, dir, nil
	}
	work, err := c.workDir()
	if err != nil {
		return Package{}, "", err
	}
	defer func() { _ = os.RemoveAll(work) }()
	return p, dir, extract(ctx, deb, work, dir)
}

// workDir makes a directory in the cache, which the caller removes.
func (c Cache) workDir() (string, error) {
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return "", fmt.Errorf("package cache: %w", err)
	}
	work, err := os.MkdirTemp(c.Dir, ".fetch-")
	if err != nil {
		return "", fmt.Errorf("package cache: %w", err)
	}
	return work, nil
}

// extract unpacks a package in work and moves it to dir, which is therefore whole or absent.
func extract(ctx context.Context, deb, work, dir string) error {
	tree := filepath.Join(work, "tree")
	if _, err := run(ctx, "", "dpkg-deb", "-x", deb, tree); err != nil {
		return err
	}
	return publish(tree, dir)
}

// publish moves a finished tree to its place in the cache. If another process was faster, it has put the same files there.
func publish(tree, dir string) error {
	if err := os.Rename(tree, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("package cache: %w", err)
	}
	return nil
}

// sumOf returns the SHA-256 of a file.
func sumOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

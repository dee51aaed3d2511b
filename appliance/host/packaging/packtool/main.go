// Command packtool does those steps of ../pack for which a host may have no program.
//
//	packtool certificates CACHE ROOT   puts Debian 12's certificate authorities below ROOT
//	packtool zip DIR                   writes what is in DIR to standard output
package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/lpmos/lpmos/images/debian"
)

func main() {
	time.Local = time.UTC // a zip file holds local times, and its bytes must not depend on the host
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 3 && args[0] == "certificates":
		return addCertificates(debian.Cache{Dir: args[1]}, args[2])
	case len(args) == 2 && args[0] == "zip":
		return writeZip(os.Stdout, args[1])
	}
	return errors.New("usage: packtool certificates CACHE ROOT | packtool zip DIR")
}

func writeZip(w io.Writer, dir string) error {
	archive := zip.NewWriter(w)
	return errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close())
}

// addCertificates takes them from the package, because the host's list may hold its company's own.
func addCertificates(cache debian.Cache, root string) error {
	pkg, tree, err := cache.Unpack(context.Background(), "ca-certificates")
	if err != nil {
		return err
	}
	bundle, err := joinFiles(filepath.Join(tree, "usr/share/ca-certificates/mozilla"))
	if err != nil {
		return err
	}
	const copyrightFile = "usr/share/doc/ca-certificates/copyright"
	copyright, err := os.ReadFile(filepath.Join(tree, copyrightFile))
	if err != nil {
		return err
	}
	status := fmt.Appendf(nil, "Package: %s\nVersion: %s\nArchitecture: %s\n", pkg.Name, pkg.Version, pkg.Architecture)
	return errors.Join(
		writeFile(filepath.Join(root, "etc/ssl/certs/ca-certificates.crt"), bundle),
		writeFile(filepath.Join(root, copyrightFile), copyright),
		writeFile(filepath.Join(root, "var/lib/dpkg/status.d/ca-certificates"), status))
}

// joinFiles returns the texts of a folder in the order of their names.
func joinFiles(dir string) ([]byte, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		all = fmt.Appendf(all, "%s\n", text)
	}
	return all, nil
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/textfile"
)

// importing is one "lpmos image import".
type importing struct {
	order    types.ImageOrder
	sums     string // a file, a URL or "auto"
	stdin    io.Reader
	notes    io.Writer // nil for no notes
	progress io.Writer // a terminal, or nil

	// For a name from the catalogue.
	arch     string
	replace  bool
	upToDate bool // the node had the newest build already
}

// run imports a system of the catalogue if that is what from names, and otherwise a file or URL.
func (in *importing) run(ctx context.Context, c *client.Client, from string) (types.Image, error) {
	in.order.OSType, in.order.OSVersion = strings.ToLower(in.order.OSType), strings.ToLower(in.order.OSVersion)
	if !in.mayBeInCatalog(from) {
		if in.arch != "" {
			return types.Image{}, &usageError{errors.New("--arch chooses from the catalogue; a file or URL has the architecture that it has")}
		}
		return in.send(ctx, c, from)
	}
	entry, err := findEntry(ctx, c, from, in.arch)
	if entry != nil {
		return in.fromCatalog(ctx, c, *entry)
	}
	if errors.As(err, new(*usageError)) {
		return types.Image{}, err
	}
	hint := "lpmos image catalog lists the systems that can be imported by name"
	if err != nil {
		hint = "it could not be looked up in the catalogue: " + err.Error()
	}
	img, err := in.send(ctx, c, from)
	if err != nil {
		return img, &hinted{err, hint}
	}
	return img, nil
}

// send sends a file, standard input or the address of an image to the node.
func (in *importing) send(ctx context.Context, c *client.Client, from string) (img types.Image, err error) {
	if in.order.Name == "" {
		if from == "-" {
			return img, &usageError{errors.New("an image from standard input needs --name")}
		}
		in.order.Name = api.ImageName(filepath.ToSlash(from))
	}
	if isAddress(from) {
		return in.fetch(ctx, c, from)
	}
	if from == "-" {
		if err := in.readSums(from); err != nil {
			return img, err
		}
		in.sayReplaced(ctx, c)
		return c.UploadImage(ctx, in.order, in.stdin)
	}
	f, err := openImage(from)
	if err != nil {
		return img, err
	}
	defer f.Close()
	if err := in.readSums(from); err != nil {
		return img, err
	}
	if err := in.needName(from); err != nil {
		return img, err
	}
	in.sayReplaced(ctx, c)
	if in.progress == nil {
		return c.UploadImage(ctx, in.order, f)
	}
	info, err := f.Stat()
	if err != nil {
		return img, fmt.Errorf("read image: %w", err)
	}
	img, err = c.UploadImage(ctx, in.order, &upload{file: f, total: info.Size(), out: in.progress, now: time.Now})
	fmt.Fprint(in.progress, clearLine)
	return img, err
}

func (in *importing) needName(from string) error {
	if in.order.Name != "" {
		return nil
	}
	return &usageError{fmt.Errorf("cannot derive a name from %q; give one with --name", from)}
}

// fetch has the node download the image, and shows the progress.
func (in *importing) fetch(ctx context.Context, c *client.Client, address string) (types.Image, error) {
	if err := in.needName(address); err != nil {
		return types.Image{}, err
	}
	in.order.URL = address
	if in.sums == api.BesideImage || isAddress(in.sums) {
		in.order.Sums = in.sums
	} else if err := in.readSums(address); err != nil {
		return types.Image{}, err
	}
	in.sayReplaced(ctx, c)
	defer in.showFetching(ctx, c)()
	return c.FetchImage(ctx, in.order)
}

// showFetching shows on a terminal how far the node's download is, until end is called.
func (in *importing) showFetching(ctx context.Context, c *client.Client) (end func()) {
	if in.progress == nil {
		return func() {}
	}
	watching, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		// If the socket fails, the import continues without a progress display.
		_ = follow(watching, c, func(u client.Update) error {
			if u.Frame != nil && u.Frame.Import != nil && u.Frame.Import.Name == in.order.Name && !u.Frame.Import.Done {
				fmt.Fprint(in.progress, clearLine+transferred(u.Frame.Import.BytesRead, u.Frame.Import.BytesTotal)+" fetched")
			}
			return nil
		})
	}()
	return func() {
		stop()
		<-ended
		_, _ = fmt.Fprint(in.progress, clearLine)
	}
}

// transferred formats the progress of a transfer.
func transferred(n, total uint64) string {
	if total == 0 {
		return size(n)
	}
	return size(n) + " of " + size(total)
}

// sayReplaced warns that an image is about to be replaced. It ignores errors, which the import itself
// will report.
func (in *importing) sayReplaced(ctx context.Context, c *client.Client) {
	if in.notes == nil {
		return
	}
	if old, err := findImage(ctx, c, in.order.Name); err == nil {
		fmt.Fprintf(in.notes, "this replaces the image %s from %s\n", old.Name, when(old.CreatedAt))
	}
}

// isAddress reports whether from is a URL for the node to download.
func isAddress(from string) bool {
	scheme, _, ok := strings.Cut(from, "://")
	return ok && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"))
}

// openImage opens a file and rejects what cannot be an image, before anything is uploaded.
func openImage(name string) (*os.File, error) {
	f, err := os.Open(name)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		if strings.Contains(name, "//") || strings.HasPrefix(name, "http") || strings.HasPrefix(name, "www.") {
			return nil, &usageError{fmt.Errorf("%s is neither a file nor a URL; write a URL as https://HOST/FILE", name)}
		}
		return nil, fmt.Errorf("there is no file %s", name)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("you do not have permission to read %s", name)
	case err != nil:
		return nil, fmt.Errorf("read image: %w", err)
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		err = fmt.Errorf("read image: %w", err)
	case info.IsDir():
		err = fmt.Errorf("%s is a directory; name the image in it", name)
	case info.Mode().IsRegular() && info.Size() == 0:
		err = &hinted{&usageError{fmt.Errorf("%s is empty", name)}, "download it again"}
	case info.Size() > images.DefaultMaxBytes:
		err = &hinted{&usageError{fmt.Errorf("%s is %s, but an image can be at most %s", name, size(uint64(info.Size())), size(images.DefaultMaxBytes))},
			"make its disk smaller, and grow it on the machine"}
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// readSums looks up the image's digest in a local checksum list.
func (in *importing) readSums(image string) error {
	if in.sums == "" {
		return nil
	}
	if in.order.SHA256 != "" || in.order.SHA512 != "" {
		return &usageError{errors.New("give --sums or the digest itself, not both")}
	}
	file := api.FileOf(filepath.ToSlash(image))
	lists := []string{in.sums}
	switch {
	case isAddress(in.sums):
		return &usageError{errors.New("a local image needs a local checksum list: download it and give --sums FILE")}
	case in.sums == api.BesideImage && image == "-":
		return &usageError{errors.New("--sums auto does not work with standard input: give --sums FILE")}
	case in.sums == api.BesideImage:
		lists = nil
		for _, name := range images.ListsBeside(file) {
			lists = append(lists, filepath.Join(filepath.Dir(image), name))
		}
	}
	err := error(&usageError{fmt.Errorf("there is no checksum list next to %s: give --sums FILE", image)})
	for _, list := range lists {
		text, readErr := textfile.ReadFile(list)
		if in.sums == api.BesideImage && errors.Is(readErr, fs.ErrNotExist) {
			continue
		}
		if readErr != nil {
			return fmt.Errorf("read checksum list: %w", readErr)
		}
		digest, findErr := images.ParseSums([]byte(text)).Find(file)
		if findErr != nil {
			err = &usageError{fmt.Errorf("checksum list %s: %w", list, findErr)}
			continue
		}
		if len(digest) == 64 {
			in.order.SHA256 = digest
		} else {
			in.order.SHA512 = digest
		}
		return nil
	}
	return err
}

package catalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/images"
)

// maxIndex is the size of the largest index, in bytes. Ubuntu's lists every build of many years.
const maxIndex = 64 << 20

var (
	// buildName keeps an index from steering the URLs that a build becomes part of.
	buildName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._+-]{0,63}$`)
	number    = lazyregexp.New(`[0-9]+`)
)

// Finder looks for newest builds. It keeps the last index, which the next entry often shares, so use
// one for a single question.
type Finder struct {
	Fetcher *images.Fetcher

	address   string
	redirects []string
	index     []byte
	err       error
}

// Newest asks an entry's index for its newest build.
func (f *Finder) Newest(ctx context.Context, e Entry) (string, error) {
	address := e.locate("").index
	if address != f.address || !slices.Equal(e.redirects, f.redirects) {
		f.address, f.redirects = address, e.redirects
		f.index, f.err = download(ctx, f.Fetcher, "the index", address, maxIndex, false, e.redirects...)
	}
	if f.err != nil {
		return "", f.err
	}
	build := newestIn(f.index, e.build)
	if build == "" {
		return "", fmt.Errorf("no matching build found in the index on %s; the index format changed, or the release was removed", hostOf(address))
	}
	return build, nil
}

// newestIn reads an index as text, which serves JSON, folder listings and checksum lists alike.
func newestIn(index []byte, pattern *regexp.Regexp) (newest string) {
	index = bytes.ReplaceAll(index, []byte(`\/`), []byte("/")) // JSON may escape slashes
	for _, match := range pattern.FindAllSubmatch(index, -1) {
		build := string(match[1])
		if !buildName.MatchString(build) {
			continue
		}
		if newest == "" || Newer(build, newest) {
			newest = build
		}
	}
	return newest
}

// Newer reports whether build a is newer than b. Their numbers are compared in turn, so 1.10 follows 1.9.
func Newer(a, b string) bool {
	return slices.CompareFunc(number.FindAllString(a, -1), number.FindAllString(b, -1), compareNumbers) > 0
}

func compareNumbers(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// download fetches a small file. A file that is verified afterwards may come from a mirror. Any other file must come
// from ownHosts, the distribution's own servers.
func download(ctx context.Context, fetcher *images.Fetcher, what, address string, maxBytes uint64, checked bool, ownHosts ...string) ([]byte, error) {
	body, _, err := fetcher.Open(ctx, address, maxBytes, checked, ownHosts...)
	if err != nil {
		return nil, notFetched(what, err)
	}
	defer func() { _ = body.Close() }()
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, notFetched(what, err)
	}
	return text, nil
}

// ErrDownload is wrapped by every failure to download a file.
var ErrDownload = errors.New("failed to download")

func notFetched(what string, err error) error {
	if images.LeftHost(err) {
		return fmt.Errorf("%w %s (%w); if that host belongs to the distribution, add it to the recipe's redirects %s",
			ErrDownload, what, err, inOwnCatalog)
	}
	return fmt.Errorf("%w %s (%w)", ErrDownload, what, err)
}

package client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Certificates lists all certificates of erases that name the word, or all if it is empty.
func (c *Client) Certificates(ctx context.Context, word string) (types.CertificateList, error) {
	found := []types.CertificateSummary{}
	query := map[string]string{"of": word, "limit": "1000"}
	for {
		page, err := call[types.CertificateList](ctx, c, http.MethodGet, "certificates", nonEmpty(query), nil)
		found = append(found, page.Certificates...)
		if err != nil || page.NextBefore == 0 {
			page.Certificates = found
			return page, err
		}
		query["before"] = strconv.FormatUint(page.NextBefore, 10)
	}
}

// CertificateFile returns a signed certificate byte for byte: the page to print, or else JSON.
func (c *Client) CertificateFile(ctx context.Context, number uint64, asPage bool) ([]byte, error) {
	path := "certificates/" + strconv.FormatUint(number, 10)
	if asPage {
		path += "/page"
	}
	res, err := c.open(ctx, http.MethodGet, path, nil, "", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	return c.readAll(res.Body)
}

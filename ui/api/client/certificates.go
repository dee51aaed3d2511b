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

// CertificateSummary returns a certificate's line of the list, or the zero value if there is none of that number.
func (c *Client) CertificateSummary(ctx context.Context, number uint64) (types.CertificateSummary, error) {
	query := map[string]string{"before": strconv.FormatUint(number+1, 10), "limit": "1"}
	page, err := call[types.CertificateList](ctx, c, http.MethodGet, "certificates", nonEmpty(query), nil)
	if err != nil || len(page.Certificates) == 0 || page.Certificates[0].Number != number {
		return types.CertificateSummary{}, err
	}
	return page.Certificates[0], nil
}

// CertificateFile returns the exact bytes of a signed certificate: printable HTML if asPage is set, or else JSON.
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

package images

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
)

// BesideImage, in place of a list's URL, selects the list next to the image.
const BesideImage = "auto"

// StatedSum looks up an image's digest in a checksum list, given by URL or as BesideImage. It is
// only as trustworthy as the list's server, which could serve another image with a matching list.
func (f *Fetcher) StatedSum(ctx context.Context, image, list string) (digest string, err error) {
	u, err := url.Parse(image)
	if err != nil {
		return "", errors.New("cannot download checksum list: invalid image URL")
	}
	file := path.Base(u.Path)
	if list != BesideImage {
		digest, err := f.sumIn(ctx, list, file)
		if err != nil {
			return "", fmt.Errorf("cannot download checksum list: %w", err)
		}
		return digest, nil
	}
	found := errors.New("none of the common filenames exist; specify the list's URL or the checksum itself")
	for _, name := range ListsBeside(file) {
		beside := &url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host, Path: path.Join("/", path.Dir(u.Path), name)}
		digest, err := f.sumIn(ctx, beside.String(), file)
		var status *statusError
		switch {
		case err == nil:
			return digest, nil
		case errors.As(err, new(*listError)), errors.As(err, new(*strayed)):
			found = err
		case !errors.As(err, &status) || status.code >= http.StatusInternalServerError:
			return "", fmt.Errorf("cannot download checksum list %s: %w", name, err)
		}
	}
	return "", fmt.Errorf("cannot find a checksum list for %.100s on %s: %w", file, u.Host, found)
}

// listError is a list that was read but is unusable.
type listError struct {
	name string
	err  error
}

func (e *listError) Error() string { return fmt.Sprintf("%.100s: %v", e.name, e.err) }

func (f *Fetcher) sumIn(ctx context.Context, list, file string) (string, error) {
	resp, err := get(ctx, f.client, list)
	if errors.As(err, new(*strayed)) {
		return "", fmt.Errorf("%w; download the list and pass it as a file, or specify the checksum itself", err)
	}
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", &statusError{resp.Request.URL.Host, resp.StatusCode}
	}
	text, err := readAtMost(resp.Body, MaxSums)
	if err != nil {
		return "", fmt.Errorf("from %s: %w", resp.Request.URL.Host, err)
	}
	digest, err := ParseSums(text).Find(file)
	if err != nil {
		return "", &listError{path.Base(resp.Request.URL.Path), err}
	}
	return digest, nil
}

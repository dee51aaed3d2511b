package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/osname"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/internal/strictjson"
)

var (
	orderType = reflect.TypeFor[types.ImageOrder]()
)

// decodeOrder reads the JSON form of an order, as strictly as every other body.
func decodeOrder(body []byte) (o types.ImageOrder, err error) {
	if err := strictjson.Check(body); err != nil {
		return o, fieldProblem("", err.Error())
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&o); err != nil {
		return o, fieldProblem("", "invalid image request: "+clip(err.Error()))
	}
	return o, nil
}

// imageOrder reads what is asked for. The body is not read when it is the image.
func imageOrder(w http.ResponseWriter, r *http.Request) (o types.ImageOrder, upload io.Reader, err error) {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch kind {
	case "application/json":
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err != nil {
			return o, nil, types.NewProblem(http.StatusRequestEntityTooLarge, "the JSON body is truncated or larger than 1 MiB; send an image as application/octet-stream")
		}
		if o, err = decodeOrder(body); err != nil {
			return o, nil, err
		}
	case "", "application/octet-stream", "application/gzip", "application/x-xz", "application/zstd":
		q := r.URL.Query()
		o = types.ImageOrder{Name: q.Get("name"), OSType: q.Get("os_type"), OSVersion: q.Get("os_version"), SHA256: q.Get("sha256"), SHA512: q.Get("sha512"), Digest: q.Get("digest")}
		o.Replace = q.Get("replace") == "true"
		o.AllowUnencrypted = q.Get("allow_unencrypted") == "true"
		upload = r.Body
	default:
		return o, nil, types.NewProblem(http.StatusUnsupportedMediaType, "send the image as application/octet-stream, or send JSON with a URL")
	}
	if err := completeOrder(&o); err != nil {
		return o, nil, err
	}
	if upload == nil {
		return o, nil, checkImageSource(&o)
	}
	return o, upload, nil
}

// completeOrder checks an order and fills in what its name says.
func completeOrder(o *types.ImageOrder) error {
	if !plain.ValidName(o.Name) {
		return fieldProblem("name", fmt.Sprintf("invalid image name %.80q: use up to 64 lowercase letters, digits, dots, dashes and underscores", o.Name))
	}
	o.SHA256, o.SHA512 = strings.ToLower(o.SHA256), strings.ToLower(o.SHA512)
	if err := checkDigest("sha256", o.SHA256, 64, "sha512", 128); err != nil {
		return err
	}
	if err := checkDigest("sha512", o.SHA512, 128, "sha256", 64); err != nil {
		return err
	}
	o.Digest = strings.ToLower(o.Digest)
	if o.Digest != "" && !wire.IsDigest(o.Digest) {
		return fieldProblem("digest", "digest must be 64 hex digits, as shown by lpmos image show")
	}
	if s := osname.SystemOf(o.Name); o.OSType == "" || o.OSType == s.Name {
		o.OSType = s.Name
		if o.OSVersion == "" {
			o.OSVersion = s.Version
		}
	}
	if !plain.ValidName(o.OSType) {
		return fieldProblem("os_type", fmt.Sprintf("invalid os_type %.80q: use up to 64 lowercase letters, digits, dots, dashes and underscores", o.OSType))
	}
	if o.OSVersion != "" && !plain.ValidName(o.OSVersion) {
		return fieldProblem("os_version", fmt.Sprintf("invalid os_version %.80q: use up to 64 lowercase letters, digits, dots, dashes and underscores", o.OSVersion))
	}
	return nil
}

// checkDigest refuses a digest of the wrong length, and recognises one of the other algorithm.
func checkDigest(field, digest string, digits int, other string, otherDigits int) error {
	switch {
	case digest == "" || len(digest) == digits && isHex(digest):
		return nil
	case len(digest) == otherDigits && isHex(digest):
		return fieldProblem(field, fmt.Sprintf("%s must be %d hex digits, but this value has %d; specify it as %s instead", field, digits, otherDigits, other))
	}
	return fieldProblem(field, fmt.Sprintf("%s must be %d hex digits", field, digits))
}

func isHex(s string) bool { return strings.Trim(s, "0123456789abcdef") == "" }

// checkImageSource refuses a URL that cannot be fetched or whose content cannot be verified.
func checkImageSource(o *types.ImageOrder) error {
	u, err := url.Parse(o.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return fieldProblem("url", "url must be an http or https URL")
	}
	if o.Sums == "" {
		if u.Scheme == "http" && !o.Stated() {
			return fieldProblem("sha256", "an image can be tampered with over plain HTTP; specify its sha256 or use an HTTPS URL")
		}
		return nil
	}
	if o.Stated() {
		return fieldProblem("sums", "specify either a checksum list or a checksum, not both")
	}
	list := u
	if o.Sums != shared.BesideImage {
		if list, err = url.Parse(o.Sums); err != nil || list.Scheme != "http" && list.Scheme != "https" || list.Host == "" {
			return fieldProblem("sums", "sums must be the https URL of a checksum list, or auto for the list next to the image")
		}
	}
	if list.Scheme == "http" {
		return fieldProblem("sums", "a checksum list can be tampered with over plain HTTP; use an HTTPS URL or specify the image's sha256")
	}
	return nil
}

package damage

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const acceptedToken = "accepted token "

// records lists the machines, the images, and those of the API tokens that the node accepts.
func (n *node) records(tokens []types.CreatedAPIToken) (lines []string) {
	machines, err := n.root.Machines(n.t.Context())
	check(n.t, err)
	for _, m := range machines {
		lines = append(lines, fmt.Sprintf("machine %s %s %+v %v protected=%v", m.ID, m.Name, m.IDs, m.Assigned, m.Protected))
	}
	images, err := n.root.Images(n.t.Context())
	check(n.t, err)
	for _, image := range images {
		lines = append(lines, fmt.Sprintf("image %s %s", image.Name, image.Digest))
	}
	for _, token := range tokens {
		if _, err := n.web.With(client.Key{Token: token.Key}).Users(n.t.Context()); err == nil {
			lines = append(lines, acceptedToken+token.Name)
		}
	}
	slices.Sort(lines)
	return lines
}

// history lists the node's name, its last backup and its audit log. It leaves out what a start or a recovery adds.
func (n *node) history(started time.Time) []string {
	lines := []string{"the node is named " + n.name}
	status, err := n.root.BackupStatus(n.t.Context())
	check(n.t, err)
	if status.Last != nil {
		lines = append(lines, fmt.Sprintf("last backup %+v", *status.Last))
	}
	trail, err := n.root.Audit(n.t.Context(), 1000)
	check(n.t, err)
	for _, r := range trail {
		line := fmt.Sprintf("audit %s by %q from %q on %q: %s %s", r.Kind, r.By, r.From, r.Node, r.Args, r.Result)
		switch {
		case r.At.Before(started):
			lines = append(lines, line+" at "+r.At.String())
		case strings.HasPrefix(r.Kind, "cluster.backup_"): // it was waiting for quorum
			lines = append(lines, line)
		}
	}
	return lines
}

// alarms returns the services that are not OK.
func (n *node) alarms() []types.ServiceHealth {
	view, err := n.root.Cluster(n.t.Context())
	check(n.t, err)
	return slices.DeleteFunc(view.Services, func(s types.ServiceHealth) bool { return s.State == service.OK })
}

func (n *node) hasAlarm(name string) bool {
	return slices.ContainsFunc(n.alarms(), func(s types.ServiceHealth) bool { return s.Service == name })
}

// readImages downloads all images, and returns their manifests and unpacked chunks.
func (n *node) readImages() (map[string]string, error) {
	images, err := n.root.Images(n.t.Context())
	check(n.t, err)
	content := map[string]string{}
	for _, image := range images {
		text, err := n.download("manifest/" + image.Digest)
		if err != nil {
			return content, err
		}
		content[image.Digest] = text
		var manifest wire.Manifest
		check(n.t, json.Unmarshal([]byte(text), &manifest))
		for _, digest := range manifest.Chunks {
			if digest == "" { // all zeros
				continue
			}
			packed, err := n.download("chunk/" + digest)
			if err != nil {
				return content, err
			}
			unpacked, err := gzip.NewReader(strings.NewReader(packed))
			check(n.t, err)
			raw, err := io.ReadAll(unpacked)
			check(n.t, err)
			content[digest] = string(raw)
		}
	}
	return content, nil
}

func (n *node) download(path string) (string, error) {
	body, err := n.root.ImageData(n.t.Context(), path)
	if err != nil {
		return "", err
	}
	data, err := io.ReadAll(body)
	return string(data), errors.Join(err, body.Close())
}

// without returns the lines of a that b lacks.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
}

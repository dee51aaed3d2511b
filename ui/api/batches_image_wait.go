package api

import (
	"context"
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

// imageWaits says which machines of a draft would wait for their image, with one text for each copy.
func (s *Server) imageWaits(d *batchDraft) (texts []string) {
	copies := s.copies()
	var waits []string
	names := map[string][]string{} // by wait
	for _, row := range d.rows {
		if row.err != nil {
			continue
		}
		content, wait := firstWait(copies, row.machine, d.state.ContentsOf(row.task))
		if wait == "" {
			continue
		}
		if found := view.CopiesOf(copies.Status(), content); len(found.Complete)+len(found.Silent) == 0 {
			wait = "a node has the image (" + found.Problem + ")" // no copy can arrive by itself
		}
		if names[wait] == nil {
			waits = append(waits, wait)
		}
		names[wait] = append(names[wait], row.machine.Name)
	}
	for _, wait := range waits {
		texts = append(texts, view.ReviewWait(firstNames(names[wait]), wait))
	}
	return texts
}

// firstWait returns the first image or file that the machine would wait for, and the text of that wait or "".
func firstWait(copies *view.CopyFinder, m *fleet.Machine, needed []fleet.Content) (fleet.Content, string) {
	for _, content := range needed {
		if wait := copies.LocalWait(m, content); wait != "" {
			return content, wait
		}
	}
	return fleet.Content{}, ""
}

// intactImageWait says what a server waits for before it is shut down over SSH. It is empty if its image is usable.
func (s *Server) intactImageWait(ctx context.Context, t *fleet.Task) string {
	if s.cfg.ImageIntact == nil || !t.Spec.NeedsImage() || t.Status == wire.StatusInstalling {
		return ""
	}
	image := t.Plan.Image
	if s.cfg.ImageIntact(ctx, image.Digest) == nil {
		return ""
	}
	if copies := s.copies().OfImage(image.Name, image.Digest); copies != nil && copies.Problem != "" {
		return "the image, because " + copies.Problem
	}
	return "image " + image.Name + " to be verified"
}

func firstNames(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

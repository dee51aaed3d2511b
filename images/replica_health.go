package images

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// Health reports the images that are missing or damaged on this node and that no reachable node can repair. describe returns
// what users call an image, and the step that repairs it.
func (r *Replicator) Health(describe func(Want) (title, fix string)) (reports []service.Report) {
	waiting := r.Waiting()
	if len(waiting) > 0 {
		for _, w := range r.fleet.Wanted() {
			damage := r.store.damageOf(w.Digest)
			if waiting[w.Digest] == "" || damage == "" || len(r.holders(w.Digest)) > 0 {
				continue
			}
			title, fix := describe(w)
			cause := fmt.Sprintf("%.12s", w.Digest) // viewers see it, and a profile's file is served by its whole digest
			reports = append(reports, service.Report{Service: service.Images, State: service.Warning, Cause: cause, Fix: fix,
				Problem: fmt.Sprintf("%s cannot be installed: %s, and no reachable node has a complete copy", title, damage)})
		}
	}
	if len(reports) == 0 {
		return []service.Report{{Service: service.Images, State: service.OK}}
	}
	return reports
}

// damageOf says what is wrong with an image. It is empty if the image is complete.
func (s *Store) damageOf(digest string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	img := s.images[digest]
	switch {
	case img == nil && s.setAside[digest]:
		return "its manifest is damaged"
	case img == nil:
		return "it is missing from this node"
	case img.have == img.total:
		return ""
	}
	return fmt.Sprintf("it has damaged or missing chunks (%d of %d)", img.total-img.have, img.total)
}

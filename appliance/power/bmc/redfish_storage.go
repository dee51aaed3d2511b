package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

const (
	// maxStorageReads bounds the resources and collections of one reading. A usual server has 20 to 60.
	maxStorageReads = 400
	// maxStorageBytes bounds the resources together, because a reading keeps them in memory.
	maxStorageBytes = 8 << 20
)

// controllerLinks says where a controller's parts were at the last reading of this session.
type controllerLinks struct {
	storage      string            // the Storage resource, or the ArrayController
	collection   string            // of its volumes; empty if it has none
	drives       map[string]string // by Drive.ID
	volumes      map[string]string // by Volume.ID
	smartStorage bool              // it is only in HPE's older model
}

// storageWalk is one reading.
type storageWalk struct {
	*redfishSession
	reads int
	bytes int
	found hwraid.Storage
	links map[string]controllerLinks // by Controller.ID

	gap        error // the first failure to read a part
	unanswered int
}

func (d *redfishDriver) Storage(ctx context.Context) (hwraid.Storage, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.controllers = nil
	w := &storageWalk{redfishSession: &d.redfishSession, links: map[string]controllerLinks{}}
	if err := w.readAll(ctx); err != nil {
		return hwraid.Storage{}, d.explain(ctx, "list the drives and volumes", err)
	}
	w.placeDrivesUniquely()
	if w.gap != nil {
		return w.found, d.describeGap("list all drives and volumes", w.gap)
	}
	d.controllers = w.links
	return w.found, nil
}

// skip notes the failure to read one part, and returns it only if the reading cannot go on.
func (w *storageWalk) skip(ctx context.Context, err error) error {
	if isUnanswered(err) {
		w.unanswered++
	}
	if w.unanswered > 1 || ctx.Err() != nil { // the BMC is gone, and every further request would take its full time
		return err
	}
	w.gap = cmp.Or(w.gap, err)
	return nil
}

func (w *storageWalk) readAll(ctx context.Context) error {
	system, err := w.runningSystem(ctx)
	if err != nil {
		return err
	}
	all, err := w.readCollection(ctx, system.Storage)
	if err != nil {
		return err
	}
	for _, storage := range all {
		if err := w.addStorage(ctx, storage); err != nil {
			return err
		}
	}
	if err := w.addSmartArrays(ctx, system.hpe().Links.SmartStorage); err != nil {
		return err
	}
	_, err = w.runningSystem(ctx) // it may have begun to reboot meanwhile
	return err
}

// runningSystem refuses a machine that is off or booting, whose BMC lists old data or only some of the drives.
func (w *storageWalk) runningSystem(ctx context.Context) (resource, error) {
	system, err := w.get(ctx, w.system)
	switch {
	case err != nil:
		return system, err
	case system.PowerState == "Off":
		return system, &Error{Kind: KindRefused, Text: "the machine is off, so its BMC cannot see the drives",
			Hint: "Power the machine on, and try again when it has booted."}
	case system.isInPOST() || system.PowerState == "PoweringOn":
		return system, errStorageStarting()
	}
	return system, nil
}

func errStorageStarting() error {
	return &Error{Kind: KindBusy, Text: "the machine is booting, so its BMC cannot see all drives yet", Hint: hintBusy}
}

func (w *storageWalk) addStorage(ctx context.Context, storage storagePart) error {
	var adapter storagePart
	if inline := decodedAs[[1]*storagePart](storage.StorageControllers)[0]; inline != nil {
		adapter = *inline
	} else {
		adapters, err := w.readCollection(ctx, storage.Controllers)
		if err != nil {
			return err
		}
		if len(adapters) > 0 {
			adapter = adapters[0]
		}
	}
	if storage.Status.State == "Starting" || adapter.Status.State == "Starting" {
		return errStorageStarting()
	}
	volumes, err := w.readCollection(ctx, storage.Volumes)
	if err != nil {
		return err
	}
	return w.addController(ctx, storage, adapter, volumes, pathsOf(storage.Drives), controllerLinks{collection: storage.Volumes.Path})
}

// addSmartArrays adds the controllers that an older iLO has only in its own model. The standard model is preferred,
// because SmartStorage omits dead drives.
func (w *storageWalk) addSmartArrays(ctx context.Context, root link) error {
	roots, err := w.readParts(ctx, pathsOf([]link{root}))
	if err != nil || len(roots) == 0 {
		return err
	}
	arrays, err := w.readCollection(ctx, roots[0].Links.ArrayControllers)
	if err != nil {
		return err
	}
	standard := w.found.Controllers
	for _, array := range arrays {
		seen := w.controllerOf(array, array)
		isSame := func(c hwraid.Controller) bool {
			if c.Location == "" || seen.Location == "" {
				return c.Model == seen.Model
			}
			return c.Location == seen.Location
		}
		if slices.ContainsFunc(standard, isSame) {
			continue
		}
		if err := w.addSmartArray(ctx, array); err != nil {
			return err
		}
	}
	return nil
}

func (w *storageWalk) addSmartArray(ctx context.Context, array storagePart) error {
	drives, err := w.list(ctx, array.Links.PhysicalDrives)
	if err != nil {
		return err
	}
	volumes, err := w.readCollection(ctx, array.Links.LogicalDrives)
	if err != nil {
		return err
	}
	for i := range volumes {
		members, err := w.list(ctx, volumes[i].Links.DataDrives)
		if err != nil {
			return err
		}
		for _, member := range members {
			volumes[i].Links.Drives = append(volumes[i].Links.Drives, link{member})
		}
	}
	return w.addController(ctx, array, array, volumes, drives, controllerLinks{smartStorage: true})
}

// addController reads a controller's drives, and adds it unless it has nothing to show, like an unused SATA port.
func (w *storageWalk) addController(ctx context.Context, storage, adapter storagePart, volumes []storagePart,
	drivePaths []string, links controllerLinks) error {
	c := w.controllerOf(storage, adapter)
	links.storage, links.drives, links.volumes = storage.path, map[string]string{}, map[string]string{}
	uses := usesOfDrives(volumes, c)
	for _, volume := range volumes {
		drivePaths = append(drivePaths, pathsOf(volume.Links.Drives)...)
	}
	driveIDs := map[string]string{} // by linkKey
	for _, drivePath := range sortedLinks(drivePaths) {
		part, isRead, err := w.readPart(ctx, drivePath)
		if err != nil {
			return err
		}
		use := uses[linkKey(drivePath)]
		if part.Status.State == "Absent" || (!isRead && use != hwraid.Member) {
			continue
		}
		drive := w.driveOf(part, use)
		drive.ID = unusedID(w.idOf(drivePath), links.drives)
		links.drives[drive.ID], driveIDs[linkKey(drivePath)] = drivePath, drive.ID
		c.Drives = append(c.Drives, drive)
	}
	for _, part := range volumes {
		if !part.isRAID(c) {
			continue
		}
		volume := w.volumeOf(part)
		volume.ID = unusedID(w.idOf(part.path), links.volumes)
		for _, member := range sortedLinks(pathsOf(part.Links.Drives)) {
			if id := driveIDs[linkKey(member)]; id != "" {
				volume.Drives = append(volume.Drives, id)
			}
		}
		links.volumes[volume.ID] = part.path
		c.Volumes = append(c.Volumes, volume)
	}
	if !c.IsEmpty() || len(c.Levels) > 0 || c.Health == hwraid.Failed {
		c.ID = unusedID(w.idOf(storage.path), w.links)
		w.links[c.ID] = links
		w.found.Controllers = append(w.found.Controllers, c)
	}
	return nil
}

// readPart returns an error only if the reading cannot go on.
func (w *storageWalk) readPart(ctx context.Context, link string) (part storagePart, isRead bool, err error) {
	if err := w.countRead(); err != nil {
		return part, false, err
	}
	var body json.RawMessage
	err = w.getInto(ctx, link, &body)
	w.bytes += len(body)
	if w.bytes > maxStorageBytes {
		return part, false, errTooMuchStorage()
	}
	part = decodedAs[storagePart](body)
	part.path = link
	if err != nil {
		return part, false, w.skip(ctx, err)
	}
	return part, true, nil
}

func (w *storageWalk) readParts(ctx context.Context, links []string) (parts []storagePart, err error) {
	for _, link := range sortedLinks(links) {
		part, isRead, err := w.readPart(ctx, link)
		if err != nil {
			return nil, err
		}
		if isRead && part.Status.State != "Absent" {
			parts = append(parts, part)
		}
	}
	return parts, nil
}

func (w *storageWalk) readCollection(ctx context.Context, collection link) ([]storagePart, error) {
	members, err := w.list(ctx, collection)
	if err != nil {
		return nil, err
	}
	return w.readParts(ctx, members)
}

func (w *storageWalk) list(ctx context.Context, collection link) ([]string, error) {
	if linkKey(collection.Path) == "" {
		return nil, nil
	}
	if err := w.countRead(); err != nil {
		return nil, err
	}
	members, more, err := w.members(ctx, collection.Path, maxStorageReads)
	switch {
	case err != nil:
		return members, w.skip(ctx, err)
	case more:
		return nil, errTooMuchStorage()
	}
	return members, nil
}

func (w *storageWalk) countRead() error {
	w.reads++
	if w.reads > maxStorageReads {
		return errTooMuchStorage()
	}
	return nil
}

func errTooMuchStorage() error {
	return &Error{Kind: KindRefused, Hint: "Monitor this machine's drives with the vendor's tools.",
		Text: fmt.Sprintf("the BMC's storage resources exceed the limit of %d resources or %d MiB", maxStorageReads, maxStorageBytes>>20)}
}

func pathsOf(links []link) (paths []string) {
	for _, l := range links {
		paths = append(paths, l.Path)
	}
	return paths
}

// linkKey is equal for the spellings of one link, and empty for an invalid link.
func linkKey(link string) string {
	u, err := url.Parse(link)
	if err != nil || !strings.HasPrefix(u.Path, "/") {
		return ""
	}
	return strings.ToLower(strings.TrimRight(u.Path, "/"))
}

// sortedLinks drops repeated and invalid links. Shorter links come first, so that bay 2 precedes bay 10.
func sortedLinks(links []string) []string {
	links = slices.DeleteFunc(slices.Clone(links), func(link string) bool { return linkKey(link) == "" })
	slices.SortStableFunc(links, func(a, b string) int {
		a, b = linkKey(a), linkKey(b)
		return cmp.Or(len(a)-len(b), strings.Compare(a, b))
	})
	return slices.CompactFunc(links, func(a, b string) bool { return linkKey(a) == linkKey(b) })
}

// idOf takes the ID from a valid link, so that it stays the same when a dead drive reports nothing.
func (w *storageWalk) idOf(link string) string {
	u, _ := url.Parse(link) // linkKey has parsed it
	return cmp.Or(w.text(path.Base(u.Path)), "unnamed")
}

// unusedID numbers a repeated ID. Supermicro has a Disk.Bay.0 on each backplane.
func unusedID[T any](id string, used map[string]T) string {
	candidate := id
	for n := 2; ; n++ {
		if _, taken := used[candidate]; !taken {
			return candidate
		}
		candidate = fmt.Sprintf("%s-%d", id, n)
	}
}

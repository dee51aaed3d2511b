package bmc

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// MediumPrefix starts the file name of every LPMOS boot ISO. Virtual media with other names are left alone.
const MediumPrefix = "lpmos-medium-"

// VirtualMedia is a Driver whose BMC may be able to insert an ISO.
type VirtualMedia interface {
	// Insert attaches the ISO at url as virtual media. It does nothing if that ISO is already attached.
	Insert(ctx context.Context, url string) error
	// BootMediumOnce is like NetbootOnce, but boots from virtual media.
	BootMediumOnce(ctx context.Context) error
	// Eject detaches any LPMOS boot ISO.
	Eject(ctx context.Context) error
}

// MediaReader is VirtualMedia that can tell what is inserted.
type MediaReader interface {
	VirtualMedia
	// Inserted returns the URL of an inserted ISO of ours, its name if the BMC shows no URL, or "".
	Inserted(ctx context.Context) (string, error)
}

// MediumOwner returns the machine ID in the URL or name of an ISO of ours, or "".
func MediumOwner(iso string) string {
	_, code, _ := strings.Cut(iso, MediumPrefix)
	machineID, _, isComplete := strings.Cut(code, "_")
	if !isComplete {
		return ""
	}
	return machineID
}

const (
	maxSlots = 16
	// mediumReads is how often a slot or a job is read before it counts as failed. BMCs mount in the background.
	mediumReads = 30
	hintByHand  = "Alternatively, create a boot ISO with lpmos machine medium and mount it manually."
)

// mediumName is in the messages of some BMCs, and holds a code.
var mediumName = lazyregexp.New(MediumPrefix + `[\w-]*`)

func (d *redfishDriver) Insert(ctx context.Context, url string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.insert(ctx, url)
	switch {
	case isUnanswered(err) || err == nil:
	case mentions(err, "License", "license", "licence", "LIC501"):
		err = &Error{Kind: KindMedium, Text: "the BMC has no virtual media license: " + d.words(err), Hint: "Install the license, write the ISO from lpmos machine medium to a USB drive, or install with --ssh."}
	case mentions(err, "CouldNotEstablishConnection", "RAC0720", "RAC0904"):
		err = errNotMounted(url, d.words(err))
	case refusesHTTP(err):
		err = &Error{Kind: KindMedium, Text: "the BMC does not accept virtual media over plain HTTP: " + d.words(err),
			Hint: "LPMOS serves the boot ISO only over HTTP. Boot this machine by PXE, or install with --ssh. " + hintByHand}
	}
	return d.explain(ctx, "mount the boot ISO", err)
}

// refusesHTTP reports whether the BMC has rejected the protocol without trying to connect. OpenBMC rejects the URL's
// scheme, and other BMCs the value of TransferProtocolType.
func refusesHTTP(err error) bool {
	if mentions(err, "ResourceAtUriInUnknownFormat") {
		return true
	}
	return mentions(err, "TransferProtocolType") &&
		mentions(err, "ValueNotInList", "ValueFormatError", "ValueError", "ValueConflict", "NotSupported")
}

func errNotMounted(url, evidence string) error {
	node, _, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	return &Error{Kind: KindMedium, Text: "the BMC cannot read the boot ISO from the node: " + evidence,
		Hint: "Allow the BMC network to reach " + node + " over HTTP. " + hintByHand}
}

func (d *redfishDriver) Eject(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	slots, err := d.slots(ctx)
	if httpStatus(err) == http.StatusForbidden { // then it has taken none either
		return nil
	}
	return d.explain(ctx, "eject the boot ISO", cmp.Or(err, d.ejectOurs(ctx, slots)))
}

func (d *redfishDriver) Inserted(ctx context.Context) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	slots, err := d.slots(ctx)
	if httpStatus(err) == http.StatusForbidden { // as in Eject
		return "", nil
	}
	for _, slot := range slots {
		for _, name := range []string{slot.Image, slot.ImageName} {
			if slot.Inserted && strings.Contains(name, MediumPrefix) {
				return name, nil
			}
		}
	}
	return "", d.explain(ctx, "list its virtual media", err)
}

// slots lists the drives that take a CD. iDRAC 6.00 has moved them from the manager to the system.
func (d *redfishDriver) slots(ctx context.Context) (slots []resource, err error) {
	holder, err := d.get(ctx, d.system)
	if err == nil && holder.VirtualMedia.Path == "" && len(holder.Links.ManagedBy) > 0 {
		holder, err = d.get(ctx, holder.Links.ManagedBy[0].Path)
	}
	if err != nil {
		return nil, err
	}
	paths, _, err := d.members(ctx, holder.VirtualMedia.Path, maxSlots)
	if err != nil && !isAbsent(err) {
		return nil, err
	}
	slices.Sort(paths) // iDRAC 10 boots only from the first
	for _, at := range paths {
		slot, err := d.get(ctx, at)
		if isEmptySlot(err) { // a chassis may list a drive for each blade
			continue
		}
		if err != nil {
			return nil, err
		}
		if slices.Contains(slot.MediaTypes, "CD") || slices.Contains(slot.MediaTypes, "DVD") {
			slots = append(slots, slot)
		}
	}
	return slots, nil
}

func (r resource) holds(name string) bool { return strings.Contains(r.Image+" "+r.ImageName, name) }

func (d *redfishDriver) insert(ctx context.Context, url string) error {
	slots, err := d.slots(ctx)
	if err != nil {
		return err
	}
	for _, slot := range slots {
		if slot.Inserted && !slot.holds(MediumPrefix) { // the firmware might boot that one, from whichever slot
			name, _, _ := strings.Cut(cmp.Or(slot.ImageName, slot.Image, "unnamed"), "?")
			return &Error{Kind: KindMedium, Text: "other virtual media is already mounted (" + d.target.clean(path.Base(name)) + ") and was not ejected",
				Hint: "Eject the media in the BMC web interface and try again."}
		}
	}
	if slices.ContainsFunc(slots, func(slot resource) bool { return slot.Inserted && slot.Image == url }) {
		return nil
	}
	if err := d.ejectOurs(ctx, slots); err != nil { // iLO takes none over another
		return err
	}
	var refusal error
	for _, slot := range slots {
		err := d.insertInto(ctx, slot, url)
		if err == nil {
			return d.awaitInserted(ctx, slot, url)
		}
		if !notWritable(err) { // Cisco lists slots that only its own console can fill
			return err
		}
		if refusal == nil || httpStatus(refusal) == http.StatusMethodNotAllowed {
			refusal = err
		}
	}
	return cmp.Or[error](refusal, &Error{Kind: KindMedium, Text: "the BMC reports no virtual CD drive", Hint: "Enable virtual media in the BMC settings (this may require a license). " + hintByHand})
}

// insertInto sends the URL alone, since Supermicro's X11 refuses more, and then adds what the BMC asks for.
func (d *redfishDriver) insertInto(ctx context.Context, slot resource, url string) error {
	if slot.Actions.Insert.Target == "" { // Lenovo
		return d.patch(ctx, slot.Path, map[string]any{"Image": url, "Inserted": true, "WriteProtected": true})
	}
	body := map[string]string{"Image": url}
	for {
		sent := len(body)
		err := d.act(ctx, slot.Actions.Insert, body)
		if mentions(err, "TransferProtocolType") {
			body["TransferProtocolType"] = "HTTP"
		}
		if mentions(err, "TransferMethod") {
			body["TransferMethod"] = "Stream"
		}
		if mentions(err, "UserName", "Password") { // NVIDIA's DGX wants some, and the node reads none
			body["UserName"], body["Password"] = "none", "none"
		}
		if len(body) == sent {
			return err
		}
	}
}

// act posts an action and waits for its task. An iDRAC fails with a server error for a moment after an eject.
func (d *redfishDriver) act(ctx context.Context, a action, body any) error {
	answer, err := d.send(ctx, http.MethodPost, a.Target, nil, body)
	for try := 1; try < 4 && isServerError(err) && plain.Sleep(ctx, d.patience.pause) == nil; try++ {
		answer, err = d.send(ctx, http.MethodPost, a.Target, nil, body)
	}
	if err != nil {
		return err
	}
	return d.awaitTask(ctx, answer, mediumReads)
}

func (d *redfishDriver) awaitInserted(ctx context.Context, slot resource, url string) error {
	for range mediumReads {
		now, err := d.get(ctx, slot.Path)
		if err != nil || now.Inserted {
			return err
		}
		if err := plain.Sleep(ctx, d.patience.pause); err != nil {
			return err
		}
	}
	return errNotMounted(url, "the mount request was accepted, but the virtual drive is still empty")
}

func (d *redfishDriver) ejectOurs(ctx context.Context, slots []resource) error {
	for _, slot := range slots {
		var err error
		switch {
		case !slot.holds(MediumPrefix):
		case slot.Actions.Eject.Target == "":
			err = d.patch(ctx, slot.Path, map[string]any{"Image": nil, "Inserted": false})
		default:
			err = d.act(ctx, slot.Actions.Eject, struct{}{}) // iLO wants a body
		}
		if err != nil && slot.Inserted { // some remember the name in an empty drive
			return err
		}
	}
	return nil
}

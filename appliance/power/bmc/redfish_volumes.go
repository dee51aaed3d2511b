package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

func (d *redfishDriver) PrepareVolumeChange(ctx context.Context, change hwraid.Change) (VolumeRequest, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	request, err := d.prepareVolumeChange(ctx, change)
	return request, d.explain(ctx, "describe the RAID controller", err)
}

func (d *redfishDriver) prepareVolumeChange(ctx context.Context, change hwraid.Change) (VolumeRequest, error) {
	links, exists := d.controllers[change.Controller]
	if !exists {
		return VolumeRequest{}, errNotListed("controller", change.Controller)
	}
	c, err := d.readRAIDController(ctx, links)
	if err != nil {
		return VolumeRequest{}, err
	}
	request, err := c.request(change)
	if err != nil {
		return VolumeRequest{}, err
	}
	if err := d.checkNoOpenJob(ctx); err != nil {
		return VolumeRequest{}, err
	}
	request.mayApplyAfter400 = c.dialect == iLO
	return request, nil
}

func (c raidController) request(change hwraid.Change) (VolumeRequest, error) {
	switch {
	case change.Action == hwraid.Delete && c.volumes[change.Volume] == "":
		return VolumeRequest{}, errNotListed("volume", change.Volume)
	case change.Action == hwraid.Delete:
		path, err := pathOf(c.volumes[change.Volume])
		return VolumeRequest{Method: http.MethodDelete, Path: path}, err
	case change.Action != hwraid.Create || len(change.Drives) == 0: // some BMCs would choose drives themselves
		return VolumeRequest{}, &Error{Kind: KindRefused, Text: "the change names no action or no drives",
			Hint: "Select the drives for the volume."}
	}
	var drives []link
	for _, drive := range change.Drives {
		if c.drives[drive.ID] == "" {
			return VolumeRequest{}, errNotListed("drive", drive.ID)
		}
		drives = append(drives, link{c.drives[drive.ID]})
	}
	body, err := c.createBody(change.Level, drives)
	if err != nil {
		return VolumeRequest{}, err
	}
	path, err := pathOf(c.collection)
	return VolumeRequest{Method: http.MethodPost, Path: path, Body: body}, err
}

func errNotListed(part, id string) error {
	return &Error{Kind: KindRefused, Text: fmt.Sprintf("the BMC does not list %s %q", part, id),
		Hint: "Check the machine's storage with lpmos machine raid."}
}

func (d *redfishDriver) SendVolumeChange(ctx context.Context, request VolumeRequest) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.controllers == nil {
		return "", errors.New("a volume change needs a new reading of the storage in the same session")
	}
	d.controllers = nil // one reading allows one request

	answer, connected, err := d.requestOnce(ctx, request)
	if err == nil {
		var job string
		job, err = jobOf(answer)
		if err == nil {
			return job, nil
		}
	}
	e := *d.describe("change the volume", err)
	e.Rejected = !connected || request.isRefusal(httpStatus(err))
	if !e.Rejected {
		e.Toggled = true
		e.Hint = "The BMC may still make the change. Check the volumes and the BMC's job queue before you try again."
	}
	return "", &e
}

// requestOnce avoids everything that can repeat a request. It does not log in again and follows no redirect.
// It uses a new connection, because net/http retries only on a reused one.
func (s *redfishSession) requestOnce(ctx context.Context, r VolumeRequest) (answer *reply, connected bool, err error) {
	if err := cmp.Or(s.rejected, ctx.Err()); err != nil {
		return nil, false, err
	}
	s.transport.http.CloseIdleConnections()
	once := *s
	once.client = &http.Client{
		Transport:     s.transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	var gotConn atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { gotConn.Store(true) }}
	answer, err = once.request(httptrace.WithClientTrace(ctx, trace), r.Method, r.Path, nil, r.Body)
	return answer, gotConn.Load(), err
}

// isRefusal reports whether a status proves that the request has had no effect.
func (r VolumeRequest) isRefusal(status int) bool {
	switch status {
	case http.StatusBadRequest:
		return !r.mayApplyAfter400
	case http.StatusRequestTimeout:
		return false
	}
	return status > 400 && status < 500
}

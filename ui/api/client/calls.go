package client

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/ui/api/types"
)

// TaskFilter narrows a list of tasks; empty fields narrow nothing.
type TaskFilter struct {
	Status, RegionID, MachineID string
}

// Tasks lists tasks, newest first, following the pages to the end.
func (c *Client) Tasks(ctx context.Context, f TaskFilter) ([]types.Task, error) {
	all, _, err := c.NewestTasks(ctx, f, math.MaxInt)
	return all, err
}

// NewestTasks is Tasks up to a positive limit. It also reports whether there are older ones.
func (c *Client) NewestTasks(ctx context.Context, f TaskFilter, limit int) (tasks []types.Task, more bool, _ error) {
	cursor := ""
	for {
		page, err := c.TaskPage(ctx, f, cursor, min(limit-len(tasks), 1000))
		if err != nil {
			return nil, false, err
		}
		tasks = append(tasks, page.Tasks...)
		if page.NextCursor == "" || len(tasks) >= limit {
			return tasks, page.NextCursor != "", nil
		}
		cursor = page.NextCursor
	}
}

// TaskPage lists up to limit tasks, newest first. The cursor is empty, or the NextCursor of the previous page.
func (c *Client) TaskPage(ctx context.Context, f TaskFilter, cursor string, limit int) (types.TaskPage, error) {
	q := nonEmpty(map[string]string{"limit": strconv.Itoa(limit), "cursor": cursor,
		"status": f.Status, "region_id": f.RegionID, "machine_id": f.MachineID})
	return call[types.TaskPage](ctx, c, http.MethodGet, "tasks", q, nil)
}

// Task is one task with its hardware and user data.
func (c *Client) Task(ctx context.Context, id string) (types.Task, error) {
	return get[types.Task](ctx, c, segment("tasks", id))
}

// Answers is what the installer of an open task gets.
func (c *Client) Answers(ctx context.Context, task string) (types.Answers, error) {
	return get[types.Answers](ctx, c, segment("tasks", task)+"/answers")
}

// PollTask is Task for a caller that follows the status or progress. It may leave out what the task list does: the
// hardware, the user data and the review, for which the node would have to parse the user data.
func (c *Client) PollTask(ctx context.Context, machineID, id string) (types.Task, error) {
	page, err := c.TaskPage(ctx, TaskFilter{MachineID: machineID}, "", 1)
	if err != nil {
		return types.Task{}, err
	}
	if len(page.Tasks) == 0 || page.Tasks[0].ID != id { // the machine has a newer task, or is gone
		return c.Task(ctx, id)
	}
	return page.Tasks[0], nil
}

// CreateTask creates a task.
func (c *Client) CreateTask(ctx context.Context, w types.TaskRequest) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPost, "tasks", nil, w)
}

// Plan says what a task would erase and write.
func (c *Client) Plan(ctx context.Context, w types.TaskRequest) (types.Preview, error) {
	return call[types.Preview](ctx, c, http.MethodPost, "plan", nil, w)
}

// Decide approves or rejects a task.
func (c *Client) Decide(ctx context.Context, id string, d types.Decision) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPut, segment("tasks", id, "approve"), nil, d)
}

// CancelTask stops a task.
func (c *Client) CancelTask(ctx context.Context, id string) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPost, segment("tasks", id, "cancel"), nil, nil)
}

// CancelTaskIf is CancelTask with a precondition. The status is 412 if the task continues because it has begun to write.
func (c *Client) CancelTaskIf(ctx context.Context, id string, r types.CancelRequest) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPost, segment("tasks", id, "cancel"), nil, r)
}

// DeleteTask deletes a task.
func (c *Client) DeleteTask(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("tasks", id), nil, nil, nil)
}

// Machines lists every machine.
func (c *Client) Machines(ctx context.Context) ([]types.Machine, error) {
	return c.SelectMachines(ctx, "")
}

// SelectMachines lists the machines that match a filter.
func (c *Client) SelectMachines(ctx context.Context, filter string) ([]types.Machine, error) {
	q := nonEmpty(map[string]string{"limit": "1000", "select": filter})
	all := []types.Machine{}
	for {
		var page types.MachineList
		if err := c.request(ctx, http.MethodGet, "machines", q, nil, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Machines...)
		if page.NextCursor == "" {
			return all, nil
		}
		q.Set("cursor", page.NextCursor)
	}
}

// lookupPath only reads, although it takes a POST.
const lookupPath = "machines/lookup"

// LookUpMachines finds the machines for many names, ranges and ID prefixes.
func (c *Client) LookUpMachines(ctx context.Context, lookup types.MachineLookup) (types.MachineMatches, error) {
	return call[types.MachineMatches](ctx, c, http.MethodPost, lookupPath, nil, lookup)
}

// WhyNoMachine says why a filter matches no machine. It is empty if one does.
func (c *Client) WhyNoMachine(ctx context.Context, filter string) (string, error) {
	page, err := call[types.MachineList](ctx, c, http.MethodGet, "machines", nonEmpty(map[string]string{"limit": "1", "select": filter}), nil)
	return page.WhyNone, err
}

// Machine is one machine with its inventory and events.
func (c *Client) Machine(ctx context.Context, id string) (types.Machine, error) {
	return get[types.Machine](ctx, c, segment("machines", id))
}

// Wire returns the boot events of a MAC address, known or not.
func (c *Client) Wire(ctx context.Context, mac string) (types.Wire, error) {
	return get[types.Wire](ctx, c, segment("wire", mac))
}

// DeleteMachine forgets a machine.
func (c *Client) DeleteMachine(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("machines", id), nil, nil, nil)
}

// ReplaceMachine has a spare take over the role of a dead machine, or previews that.
func (c *Client) ReplaceMachine(ctx context.Context, id string, req types.ReplaceRequest) (types.Replacement, error) {
	return call[types.Replacement](ctx, c, http.MethodPost, segment("machines", id, "replace"), nil, req)
}

// RecoveryKeys returns at least one key of a machine, a forgotten machine or a disk. The read is audited.
func (c *Client) RecoveryKeys(ctx context.Context, machine string) (types.RecoveryKeyList, error) {
	return call[types.RecoveryKeyList](ctx, c, http.MethodPost, segment("machines", machine, "recovery-keys"), nil, nil)
}

// Settle resolves an ID conflict.
func (c *Client) Settle(ctx context.Context, id string, accept bool) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "settle"), nil, types.Answer{Accept: accept})
}

// Protect sets or clears the protection of a machine.
func (c *Client) Protect(ctx context.Context, id string, protected bool) (types.Machine, error) {
	verb := "unprotect"
	if protected {
		verb = "protect"
	}
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, verb), nil, nil)
}

// AssignAddress assigns a fixed address to the interface with the given MAC, or else to the boot
// interface.
func (c *Client) AssignAddress(ctx context.Context, id string, order types.AddressRequest) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPut, segment("machines", id, "address"), nil, order)
}

// ClearAddress removes the fixed address of one interface, or of all.
func (c *Client) ClearAddress(ctx context.Context, id, mac string) (types.Machine, error) {
	q := url.Values{}
	if mac != "" {
		q.Set("mac", mac)
	}
	return call[types.Machine](ctx, c, http.MethodDelete, segment("machines", id, "address"), q, nil)
}

// Release lets a machine that is held netboot again.
func (c *Client) Release(ctx context.Context, id string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "release"), nil, nil)
}

// ReleaseTask does so for the machine a task waits for, which was never seen.
func (c *Client) ReleaseTask(ctx context.Context, id string) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPost, segment("tasks", id, "release"), nil, nil)
}

// Policy returns the approval policy.
func (c *Client) Policy(ctx context.Context) (types.ErasePolicy, error) {
	return get[types.ErasePolicy](ctx, c, "policy")
}

// SetPolicy changes it.
func (c *Client) SetPolicy(ctx context.Context, p types.PolicyRequest) (types.ErasePolicy, error) {
	return call[types.ErasePolicy](ctx, c, http.MethodPut, "policy", nil, p)
}

// ImageFits says on which of the machines that match a filter an image will come back.
func (c *Client) ImageFits(ctx context.Context, name, filter string) (fits types.ImageFits, err error) {
	err = c.request(ctx, http.MethodGet, segment("images", name)+"/fits", nonEmpty(map[string]string{"select": filter}), nil, &fits)
	return fits, err
}

// KnownHosts returns the SSH host keys of the installed machines that match a filter.
func (c *Client) KnownHosts(ctx context.Context, filter string) (hosts types.KnownHosts, err error) {
	err = c.request(ctx, http.MethodGet, "known-hosts", nonEmpty(map[string]string{"select": filter}), nil, &hosts)
	return hosts, err
}

// Images lists every image.
func (c *Client) Images(ctx context.Context) ([]types.Image, error) {
	l, err := get[types.ImageList](ctx, c, "images")
	return l.Images, err
}

// UploadImage sends an image, a file from its beginning or any reader to its end.
func (c *Client) UploadImage(ctx context.Context, o types.ImageOrder, image io.Reader) (img types.Image, err error) {
	q := nonEmpty(map[string]string{"name": o.Name, "os_type": o.OSType, "os_version": o.OSVersion, "sha256": o.SHA256, "sha512": o.SHA512, "digest": o.Digest})
	if o.Replace {
		q.Set("replace", "true")
	}
	if o.AllowUnencrypted {
		q.Set("allow_unencrypted", "true")
	}
	err = c.send(ctx, http.MethodPost, "images", q, "application/octet-stream", image, &img)
	return img, err
}

// FetchImage lets the node import an image from o.URL.
func (c *Client) FetchImage(ctx context.Context, o types.ImageOrder) (types.Image, error) {
	return call[types.Image](ctx, c, http.MethodPost, "images", nil, o)
}

// DeleteImage deletes an image.
func (c *Client) DeleteImage(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("images", name), nil, nil, nil)
}

// Regions lists every region.
func (c *Client) Regions(ctx context.Context) ([]types.Region, error) {
	l, err := get[types.RegionList](ctx, c, "regions")
	return l.Regions, err
}

// Stats are the fleet in numbers.
func (c *Client) Stats(ctx context.Context) (types.Stats, error) {
	return get[types.Stats](ctx, c, "stats")
}

// Health returns the node's status.
func (c *Client) Health(ctx context.Context) (types.Health, error) {
	return get[types.Health](ctx, c, "health")
}

// Examine has the node check its own host.
func (c *Client) Examine(ctx context.Context) (types.DoctorReport, error) {
	return get[types.DoctorReport](ctx, c, "doctor")
}

// Network returns the node's netboot activity.
func (c *Client) Network(ctx context.Context) (types.Network, error) {
	return get[types.Network](ctx, c, "network")
}

// Leases are the addresses in use as the node knows them; all adds those that have
// ended.
func (c *Client) Leases(ctx context.Context, all bool) ([]types.Lease, error) {
	l, err := call[types.LeaseList](ctx, c, http.MethodGet, "leases", url.Values{"all": {strconv.FormatBool(all)}}, nil)
	return l.Leases, err
}

// ReleaseLease ends a lease of this node.
func (c *Client) ReleaseLease(ctx context.Context, addr string) (types.Lease, error) {
	return call[types.Lease](ctx, c, http.MethodPost, segment("leases", addr, "release"), nil, nil)
}

// Cluster is how the cluster looks from the node.
func (c *Client) Cluster(ctx context.Context) (types.ClusterView, error) {
	return get[types.ClusterView](ctx, c, "cluster")
}

// FirmwareCA returns the certificate authority that firmware must trust for HTTPS boot.
func (c *Client) FirmwareCA(ctx context.Context) (types.FirmwareCA, error) {
	return get[types.FirmwareCA](ctx, c, "cluster/firmware-ca")
}

// NewToken lets one more node join.
func (c *Client) NewToken(ctx context.Context) (types.JoinToken, error) {
	return call[types.JoinToken](ctx, c, http.MethodPost, "cluster/tokens", nil, nil)
}

// Promote gives a node a vote.
func (c *Client) Promote(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodPost, segment("cluster", "nodes", id, "promote"), nil, nil, nil)
}

// ClearPromotion lets the cluster decide again whether a node votes.
func (c *Client) ClearPromotion(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("cluster", "nodes", id, "promote"), nil, nil, nil)
}

// Demote takes a node's vote away.
func (c *Client) Demote(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodPost, segment("cluster", "nodes", id, "demote"), nil, nil, nil)
}

// RemoveNode takes a node out of the cluster for good.
func (c *Client) RemoveNode(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("cluster", "nodes", id), nil, nil, nil)
}

// Transfer lets another node lead: the voter with this id, or any if it is empty.
func (c *Client) Transfer(ctx context.Context, to string) error {
	return c.request(ctx, http.MethodPost, "cluster/transfer", nil, types.Handover{To: to}, nil)
}

// Audit gives the newest records of what was done, at most limit of them.
func (c *Client) Audit(ctx context.Context, limit int) ([]audit.Record, error) {
	return c.SearchAudit(ctx, AuditFilter{Limit: limit})
}

// AuditFilter narrows the audit; empty fields other than Limit narrow nothing.
type AuditFilter struct {
	By, Machine, Batch, Text string
	Kinds                    []string // or their subjects
	Since, Until             time.Time
	Before                   uint64 // a record's Seq
	Limit                    int
}

// SearchAudit returns the newest records that match.
func (c *Client) SearchAudit(ctx context.Context, f AuditFilter) ([]audit.Record, error) {
	q := nonEmpty(map[string]string{"limit": strconv.Itoa(f.Limit), "by": f.By, "machine": f.Machine, "batch": f.Batch, "q": f.Text,
		"kind": strings.Join(f.Kinds, ",")})
	if !f.Since.IsZero() {
		q.Set("since", f.Since.UTC().Format(time.RFC3339Nano))
	}
	if !f.Until.IsZero() {
		q.Set("until", f.Until.UTC().Format(time.RFC3339Nano))
	}
	if f.Before > 0 {
		q.Set("before", strconv.FormatUint(f.Before, 10))
	}
	l, err := call[types.AuditList](ctx, c, http.MethodGet, "audit", q, nil)
	return l.Audit, err
}

// AuditSummary says how much of the audit is kept, and which kinds of records there are.
func (c *Client) AuditSummary(ctx context.Context) (types.AuditSummary, error) {
	return call[types.AuditSummary](ctx, c, http.MethodGet, "audit/summary", nil, nil)
}

// BackupStatus says when the cluster was last backed up.
func (c *Client) BackupStatus(ctx context.Context) (types.BackupStatus, error) {
	return call[types.BackupStatus](ctx, c, http.MethodGet, "backup/status", nil, nil)
}

// Backup writes the cluster's state to w. After an error the output is unusable.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	_, err := c.DownloadBackup(ctx, w)
	return err
}

// DownloadBackup is Backup, and also returns the ID for ReportFailedBackup, even with an error. The ID is empty if the
// node has sent none.
func (c *Client) DownloadBackup(ctx context.Context, w io.Writer) (id string, err error) {
	res, err := c.open(ctx, http.MethodGet, "backup", nil, "", nil)
	if err != nil {
		return "", err
	}
	defer func() { _ = res.Body.Close() }()
	id = res.Header.Get(types.BackupIDHeader)
	if _, err := io.Copy(w, res.Body); err != nil {
		return id, fmt.Errorf("failed to read the backup from node %s: %w", c.name, err)
	}
	return id, nil
}

// ReportFailedBackup keeps a download that could not be saved from counting as the last backup.
func (c *Client) ReportFailedBackup(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodPost, "backup/failures", nil, types.BackupFailure{ID: id}, nil)
}

// ReportScheduledBackup sets or clears BackupStatus.ScheduleProblem.
func (c *Client) ReportScheduledBackup(ctx context.Context, result types.ScheduledBackup) error {
	return c.request(ctx, http.MethodPost, "backup/scheduled", nil, result, nil)
}

// sinceQuery names where to resume.
func sinceQuery(since uint64) string {
	if since == 0 {
		return ""
	}
	return url.Values{"since": {strconv.FormatUint(since, 10)}}.Encode()
}

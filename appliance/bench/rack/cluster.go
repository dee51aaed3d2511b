package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const imageName = "bench"

const nodeConfig = `region: rack
name: %s
data_dir: %q
user: root
listen: 127.0.0.1:8080
boot_port: 80
cluster_listen: %s:7000
interfaces: [{name: eth0, mode: dhcp, range: 10.78.0.10-10.78.0.99, uplink_limit: %d}]
no_sharing: %t
`

// settings is the part of nodeConfig that tests vary.
type settings struct {
	uplinkLimit int
	noSharing   bool
}

// node is "lpmos up" on a server.
type node struct {
	*process
	host   *host
	binary string
	data   string
	api    *client.Client
}

// startCluster starts a node on each server, and returns when all have the image. Their data is
// below dir.
func startCluster(ctx context.Context, r *rack, binary, dir, image string, with settings) ([]*node, error) {
	var nodes []*node
	for _, h := range r.servers {
		n := &node{host: h, binary: binary, data: filepath.Join(dir, h.name)}
		n.api = client.AtTheNode(n.data)
		if err := n.create(ctx, nodes, with); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	first := nodes[0]
	err := first.await(ctx, func() error {
		_, err := first.api.SetPolicy(ctx, types.PolicyRequest{ApprovalCap: 1000, ApprovalWindowMinutes: 1, SecondApprover: fleet.SecondNever})
		return err
	})
	if err != nil {
		return nil, err
	}
	f, err := os.Open(image)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := first.api.UploadImage(ctx, types.ImageOrder{Name: imageName}, f); err != nil {
		return nil, fmt.Errorf("import %s: %w", image, err)
	}
	return nodes, first.await(ctx, func() error { return first.seesAll(ctx, len(nodes)) })
}

// startNode starts a node on a copy of the data that pack has left. Importing the image again then only
// checks the chunks, which the node would otherwise do while it is being timed.
func (b *bench) startNode(ctx context.Context, r *rack) (*node, error) {
	dir := filepath.Join(b.dir, "node")
	r.onClose(func() { os.RemoveAll(dir) })
	if err := errors.Join(os.RemoveAll(dir), r.servers[0].run("", "cp", "-a", filepath.Join(b.cache, "node"), dir)); err != nil {
		return nil, err
	}
	nodes, err := startCluster(ctx, r, b.binary, dir, b.image, settings{})
	if err != nil {
		return nil, err
	}
	syscall.Sync()
	return nodes[0], nil
}

// create starts the node for the first time. It joins the others, if there are any.
func (n *node) create(ctx context.Context, others []*node, with settings) error {
	if err := os.WriteFile(n.data+".yaml", fmt.Appendf(nil, nodeConfig, n.host.name, n.data, n.host.ip, with.uplinkLimit, with.noSharing), 0o644); err != nil {
		return err
	}
	if len(others) == 0 {
		return n.start(ctx)
	}
	var join types.JoinToken
	first := others[0]
	if err := first.await(ctx, func() (err error) { join, err = first.api.NewToken(ctx); return err }); err != nil {
		return err
	}
	return n.start(ctx, "--join", join.Token, first.host.ip+":7000")
}

func (n *node) start(ctx context.Context, args ...string) (err error) {
	n.process, err = n.host.start(exec.Command(n.binary, append([]string{"up", "--config", n.data + ".yaml"}, args...)...))
	if err != nil {
		return err
	}
	return n.await(ctx, func() error { _, err := n.api.Health(ctx); return err })
}

// declare makes the cluster forget all tasks and machines, and reserves these machines' addresses.
func (n *node) declare(ctx context.Context, machines []*host) error {
	tasks, err := n.api.Tasks(ctx, client.TaskFilter{})
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if slices.Contains(t.Actions, "cancel") {
			if _, err := n.api.CancelTask(ctx, t.ID); err != nil {
				return err
			}
		}
		if err := n.api.DeleteTask(ctx, t.ID); err != nil {
			return err
		}
	}
	known, err := n.api.Machines(ctx)
	if err != nil {
		return err
	}
	for _, m := range known {
		if err := n.api.DeleteMachine(ctx, m.ID); err != nil {
			return err
		}
	}
	for _, h := range machines {
		if _, err := n.api.PutMachine(ctx, h.name, types.MachineRecord{Name: h.name, MACs: []string{h.mac}, Address: &h.ip}); err != nil {
			return err
		}
	}
	return nil
}

// seesAll fails unless that many nodes vote and have the image.
func (n *node) seesAll(ctx context.Context, count int) error {
	if count == 1 {
		return nil
	}
	view, err := n.api.Cluster(ctx)
	if err != nil {
		return err
	}
	for _, m := range view.Members {
		if !m.Voter || !m.Reachable {
			return fmt.Errorf("the node at %s does not vote", m.Address)
		}
	}
	images, err := n.api.Images(ctx)
	if err == nil && (len(images) == 0 || images[0].Copies == nil || len(images[0].Copies.Complete) < count) {
		return fmt.Errorf("fewer than %d nodes have the image", count)
	}
	return err
}

func (n *node) chunkFiles() ([]string, error) {
	return filepath.Glob(filepath.Join(n.data, "images/chunks/*/*"))
}

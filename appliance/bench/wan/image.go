package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab/netns"
)

// lockedCubic makes the kernel refuse every other congestion control on a route, as it refuses one that the host lacks
// or does not allow. The sysctl for that cannot be set in a namespace.
const lockedCubic = "lock cubic"

// image copies an image to a branch over a fast link with delay and packet loss.
func image(ctx context.Context, o options) error {
	o.kbit = 50_000
	return copyWithEach(ctx, o, o.chunks)
}

// thinImage copies a quarter of that image over the thin link, with the same delay and packet loss.
func thinImage(ctx context.Context, o options) error { return copyWithEach(ctx, o, (o.chunks+3)/4) }

func copyWithEach(ctx context.Context, o options, chunks int) error {
	o.distantNode = 3
	for _, b := range o.builds {
		o.congestion = "cubic"
		if err := copyWith(ctx, o, b, b.label+", BBR available", chunks); err != nil {
			return err
		}
	}
	o.congestion = lockedCubic
	newest := o.builds[len(o.builds)-1]
	return copyWith(ctx, o, newest, newest.label+", BBR not available", chunks)
}

func copyWith(ctx context.Context, o options, b build, label string, chunks int) error {
	c, err := newCluster(ctx, o, b, b, b)
	if err != nil {
		return err
	}
	defer c.close()
	if err := c.copyImage(ctx, label, chunks); err != nil {
		return err
	}
	if o.congestion != lockedCubic || o.curlFor == 0 {
		return nil
	}
	return errors.Join(c.curl(ctx, "cubic"), c.curl(ctx, "bbr"))
}

// copyImage imports an image at the leader, and measures how long it then takes to reach the distant node.
func (c *cluster) copyImage(ctx context.Context, label string, chunks int) error {
	leader, branch := c.nodes[0], c.nodes[2]
	file := filepath.Join(c.dir, "disk.raw")
	stored, err := writeDisk(file, chunks)
	if err := errors.Join(err, branch.throttle()); err != nil {
		return err
	}
	if _, err := leader.run(ctx, "node", "transfer-leadership", leader.name); err != nil {
		return err
	}
	if c.loseVoter {
		c.nodes[1].kill()
	}
	start, err := leader.Cluster(ctx)
	if err != nil {
		return err
	}
	if _, err := leader.run(ctx, "image", "import", file); err != nil {
		return err
	}
	c.imageBytes = stored
	began := time.Now()
	var seen observations
	for complete := false; !complete; {
		if err := plain.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
		if time.Since(began) > 15*time.Minute {
			return fmt.Errorf("%s: the image has not arrived after 15 minutes", label)
		}
		_, errLook := seen.look(ctx, leader, branch)
		self, err := branch.peer(ctx, branch)
		if err := errors.Join(errLook, err); err != nil {
			return err
		}
		for _, held := range self.Described.Images {
			complete = held.Total > 0 && held.Have == held.Total
		}
	}
	took := time.Since(began).Seconds()
	end, err := leader.Cluster(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("image, %s: %.1f MB over %d kbit/s, %s, %g %% loss: %.1f s, %.2f Mbit/s, %d elections\n",
		label, float64(stored)/1e6, c.kbit, c.roundTrip, c.lossPercent, took, float64(stored)*8/1e6/took, end.Term-start.Term)
	fmt.Printf("  of %d looks: lagging in %d, unreachable in %d, without a leader in %d\n",
		seen.samples, seen.lagging, seen.unreachable, seen.leaderless)
	return nil
}

// writeDisk writes a disk with one partition, and returns how many of its bytes are random. As with a real OS, its
// chunks compress to different sizes, and to a third on average.
func writeDisk(path string, chunks int) (random int, err error) {
	disk := make([]byte, chunks*wire.ChunkBytes)
	for i := range chunks {
		end := (i + 1) * wire.ChunkBytes
		n, _ := rand.Read(disk[end-(1+i%4)*560_000 : end]) // it never fails
		random += n
	}
	copy(disk[446:], []byte{0x80, 0, 0, 0, 0x83})
	binary.LittleEndian.PutUint32(disk[454:], 1)
	binary.LittleEndian.PutUint32(disk[458:], uint32(len(disk)/512-1))
	copy(disk[510:], []byte{0x55, 0xaa})
	return random, os.WriteFile(path, disk, 0o600)
}

// curl downloads from the leader's host to the distant node's over one plain HTTP connection. It takes as many
// bytes as the image has, so that TCP's slow start weighs the same, unless its time is up before.
func (c *cluster) curl(ctx context.Context, congestion string) error {
	from, to := c.nodes[0], c.nodes[2]
	if err := configure(from.ns, "ip route replace 10.200.0.0/24 dev wan congctl "+congestion); err != nil {
		return err
	}
	var listener net.Listener
	err := netns.Do(from.ns, func() (err error) {
		listener, err = net.Listen("tcp", from.address+":0")
		return err
	})
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.FileServer(http.Dir(c.dir)), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // it ends with Close
	defer func() { _ = server.Close() }()

	var out []byte
	err = netns.Do(to.ns, func() (err error) {
		out, err = exec.CommandContext(ctx, "curl", "--silent", "--fail", "--noproxy", "*", "--output", os.DevNull,
			"--range", fmt.Sprint("0-", c.imageBytes-1), "--max-time", fmt.Sprint(c.curlFor.Seconds()), "--write-out", "%{speed_download}",
			"http://"+listener.Addr().String()+"/disk.raw").Output()
		return err
	})
	const timeIsUp = 28
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != timeIsUp) {
		return fmt.Errorf("curl: %w", err)
	}
	var bytesPerSecond float64
	if _, err := fmt.Sscan(string(out), &bytesPerSecond); err != nil {
		return fmt.Errorf("curl printed %q: %w", out, err)
	}
	fmt.Printf("curl, %s, at most %s over %d kbit/s: %.2f Mbit/s\n", congestion, c.curlFor, c.kbit, bytesPerSecond*8/1e6)
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// bootFirst times the agent's kernel while connections fetch chunks from the same node, and while as many
// fetch from nginx, which the node cannot slow down.
func (s *single) bootFirst(ctx context.Context) error {
	l := s.link.at(200)
	fmt.Printf("\nThe agent's kernel over a link of %v that also carries images\n", l)
	if err := s.limit(l); err != nil {
		return err
	}
	chunks, err := s.node.chunkFiles()
	if err != nil {
		return err
	}
	for i, path := range chunks {
		chunks[i] = filepath.Base(path)
	}
	node := "http://" + s.node.host.ip
	for _, n := range []int{0, 4, 32} {
		var seconds [2]float64
		for i, load := range []string{node + "/chunk/{" + strings.Join(chunks[:min(len(chunks), 1000)], ",") + "}", s.url + packedName} {
			if seconds[i], err = s.beside(ctx, node+"/boot/vmlinuz", n, load); err != nil {
				return err
			}
		}
		fmt.Printf("  beside %2d connections: %.2f s if they are the node's, %.2f s if they are nginx's\n", n, seconds[0], seconds[1])
	}
	return nil
}

// beside returns the seconds that a download takes while n others run.
func (s *single) beside(ctx context.Context, url string, n int, load string) (float64, error) {
	var others []*process
	for range n {
		p, err := s.rack.machines[0].start(curl("-o", os.DevNull, load))
		if err != nil {
			return 0, err
		}
		defer p.kill()
		others = append(others, p)
	}
	if err := pause(ctx, time.Second); err != nil { // for TCP to reach its speed
		return 0, err
	}
	c, err := s.pipeline(ctx, curl("-o", os.DevNull, url))
	if err == nil && slices.ContainsFunc(others, (*process).exited) {
		err = errors.New("a competing download ended too early; use a larger image")
	}
	return c.seconds, err
}

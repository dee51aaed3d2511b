package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v4"

	agentdisk "github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// oneChunkImage serves the agent's installer an image of a single chunk.
type oneChunkImage struct {
	manifest wire.Manifest
	member   []byte
}

func newOneChunkImage(t *testing.T) oneChunkImage {
	const size = 128 << 10
	file, err := os.Create(filepath.Join(t.TempDir(), "image"))
	noError(t, err)
	defer func() { _ = file.Close() }()
	root := agentdisk.Partition{Kind: agentdisk.TypeLinux, Unique: agentdisk.MakeGUID("root"), Start: 32 << 10, Size: 64 << 10}
	noError(t, file.Truncate(size))
	noError(t, agentdisk.WriteGPT(file, size, 512, agentdisk.MakeGUID("disk"), []byte("GRUB"), []agentdisk.Partition{root}))
	raw, err := os.ReadFile(file.Name())
	noError(t, err)
	var member bytes.Buffer
	packer := gzip.NewWriter(&member)
	_, err = packer.Write(raw)
	noError(t, err)
	noError(t, packer.Close())
	chunks := []string{fmt.Sprintf("%x", sha256.Sum256(raw))}
	manifest := wire.Manifest{Version: 1, SizeBytes: size, ChunkBytes: wire.ChunkBytes, SectorBytes: 512, Chunks: chunks}
	return oneChunkImage{manifest, member.Bytes()}
}

func (i oneChunkImage) Manifest(context.Context, string) (wire.Manifest, error) {
	return i.manifest, nil
}

func (oneChunkImage) Next(_ context.Context, req wire.NextRequest) (next wire.NextResponse, _ error) {
	for _, index := range req.Need {
		next.Fetch = append(next.Fetch, wire.ChunkSource{Index: index, URL: "chunk"})
	}
	return next, nil
}

func (i oneChunkImage) Fetch(context.Context, string) (share.Body, error) {
	return share.Body{ReadCloser: io.NopCloser(bytes.NewReader(i.member)), Size: len(i.member)}, nil
}

func (oneChunkImage) Cache() *share.Cache { return share.NewCache(0) }

// unsynced spares the test a flush of the host's disk.
type unsynced struct{ install.Device }

func (unsynced) Sync() error { return nil }

// seedData is what cloud-init reads from the seed partition.
type seedData struct {
	Hostname                string                `yaml:"local-hostname"`
	Keys                    []string              `yaml:"public-keys"`
	Ethernets, Bonds, Vlans map[string]seedDevice // of the network configuration
}

type seedDevice struct {
	Addresses   []string
	Routes      []struct{ To, Via string }
	Nameservers struct{ Addresses []string }
}

// installedSeed runs the agent's installer with the task's plan on a blank disk, and reads the seed back.
func installedSeed(t *testing.T, image oneChunkImage, task *fleet.Task) (seed seedData) {
	plan := *task.Plan
	plan.Erase.Contents = wire.Contents{}
	size := int64(plan.Erase.SizeBytes)
	file, err := os.Create(filepath.Join(t.TempDir(), "disk"))
	noError(t, err)
	defer func() { _, _ = file.Close(), os.Remove(file.Name()) }()
	noError(t, file.Truncate(size))
	target := wire.Disk{Name: "sda", Serial: plan.Erase.Serial, SizeBytes: plan.Erase.SizeBytes, LogicalSector: 512}
	noError(t, install.Run(t.Context(), install.Options{
		Grant:   wire.Grant{TaskID: task.ID, Generation: task.Generation, Plan: plan, PlanHash: plan.Hash()},
		Source:  image,
		Allowed: func() error { return nil },
		Disks:   func() ([]install.Candidate, error) { return []install.Candidate{{Disk: target}}, nil },
		Open: func(install.Candidate) (install.Device, error) {
			device, err := install.OpenDevice(file.Name(), 512)
			return unsynced{device}, err
		},
	}))

	table, err := agentdisk.ReadTable(file, size, 512)
	noError(t, err)
	last := table.Partitions[len(table.Partitions)-1]
	volume, err := agentdisk.Open(file, last.Start, last.Size).FAT()
	noError(t, err)
	var documents []byte // they have no key in common
	for _, name := range []string{"meta-data", "network-config"} {
		text, err := volume.ReadFile(name, 1<<20)
		noError(t, err)
		documents = append(documents, text...)
	}
	noError(t, yaml.Unmarshal(documents, &seed))
	return seed
}

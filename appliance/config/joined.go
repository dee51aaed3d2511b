package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/jsonsum"
)

// joinedFile is where in the data directory Joined is kept.
const joinedFile = "joined.json"

// Joined holds the values that a node chose when it joined a cluster, because the defaults could not
// work there. For its data directory they take the place of the defaults.
type Joined struct {
	Name          string `json:"name,omitempty"`
	ClusterListen string `json:"cluster_listen,omitempty"`
}

// Save writes the file so that a crash leaves all of it or nothing.
func (j Joined) Save(dataDir string) error {
	path := filepath.Join(dataDir, joinedFile)
	text, err := jsonsum.Marshal(j)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(path, append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("cannot save this node's name and cluster address: %w", err)
	}
	return nil
}

// applyJoined gives the keys that nobody has set the values that the node chose when it joined.
func applyJoined(c *Config, from Origins) error {
	path := filepath.Join(c.DataDir, joinedFile)
	text, err := os.ReadFile(path)
	// Other users read the configuration too, and a data_dir that is no directory has its own error.
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	var j Joined
	if err == nil {
		err = jsonsum.Unmarshal(text, &j)
	}
	if err != nil {
		return &Error{Where: path, Text: err.Error(), Hint: "run lpmos node list on another node, set name and cluster_listen to the values shown, and delete this file"}
	}
	if j.Name != "" && from["name"] == "default" {
		c.Name, from["name"] = j.Name, path
	}
	if j.ClusterListen != "" && from["cluster_listen"] == "default" {
		c.ClusterListen, from["cluster_listen"] = j.ClusterListen, path
	}
	return nil
}

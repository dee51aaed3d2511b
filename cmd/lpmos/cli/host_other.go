//go:build !linux

package cli

import (
	"errors"

	"github.com/lpmos/lpmos/ui/api/client"
)

func (*Node) configuredNode() (*client.Client, error) {
	return nil, &Hinted{&UsageError{errors.New("--config selects a local node, but nodes run only on Linux")}, nameANode}
}

func whyNoSocket(string) error { return errors.New("nodes run only on Linux") }

// Without a node on this host, these have nothing to add.
func nodeInDataDir() *client.Client              { return nil }
func asConfigError(error) (hint string, ok bool) { return "", false }
func nodeMustNotRun(error) bool                  { return false }

func (*Node) explainLocal(_ *client.Client, err error) error      { return err }
func (*Node) explainOldSession(_ *client.Client, err error) error { return err }

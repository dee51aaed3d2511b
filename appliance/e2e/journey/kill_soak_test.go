//go:build soak

package journey

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestNodeKilledOften(t *testing.T) { killTheNode(t, oneNode, testkit.Scaled(t, 20)) }

func TestServingNodeKilledOften(t *testing.T) { killServingNodes(t, testkit.Scaled(t, 20)) }

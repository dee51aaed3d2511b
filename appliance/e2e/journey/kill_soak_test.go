//go:build soak

package journey

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestNodeKilledOften(t *testing.T) { killTheNode(t, testkit.Scaled(t, 20)) }

func TestServingNodeKilledOften(t *testing.T) { killServingNodes(t, testkit.Scaled(t, 20)) }

//go:build soak

package backup

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestManyDamagedBackupsAreRefused(t *testing.T) { damageBackups(t, testkit.Scaled(t, 10_000)) }

package power

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestTheAPINamesEveryDriver(t *testing.T) {
	t.Parallel()
	field, _ := reflect.TypeFor[types.Power]().FieldByName("Driver")
	for _, m := range bmc.Methods() {
		if !slices.Contains(strings.Split(field.Tag.Get("enum"), ","), m.Driver) {
			t.Errorf("add %s to the enum of api.Power.Driver, and run go test ./ui ./ui/api -update", m.Driver)
		}
	}
}

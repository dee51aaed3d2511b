package fleet

import (
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestRestoredTasksShareOnlyEqualValues(t *testing.T) {
	var table shared
	addresses := func(text string) map[string]uintptr {
		task := &Task{Spec: Spec{Tags: map[string]string{"rack": text}}}
		reason := wire.Finding{Args: map[string]string{"image": text}}
		task.Plan = &wire.Plan{Findings: []wire.Finding{{Because: []wire.Finding{reason}}}}
		task.Plan.Erase.Contents.Partitions = []wire.Partition{{Label: text}}
		table.task(task)
		return map[string]uintptr{
			"tags":       reflect.ValueOf(task.Spec.Tags).Pointer(),
			"reasons":    reflect.ValueOf(task.Plan.Findings[0].Because[0].Args).Pointer(),
			"partitions": reflect.ValueOf(task.Plan.Erase.Contents.Partitions).Pointer(),
		}
	}
	first, equal, different := addresses("a"), addresses("a"), addresses("b")
	for name, address := range first {
		if equal[name] != address {
			t.Errorf("equal %s are stored twice, want once", name)
		}
		if different[name] == address {
			t.Errorf("different %s share their memory", name)
		}
	}
}

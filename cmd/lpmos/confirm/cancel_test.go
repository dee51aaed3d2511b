package confirm

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestCancellingAsksAgainAboutWritesThatBeganSinceThePrompt(t *testing.T) {
	t.Parallel()
	for answer, want := range map[error][][]string{nil: {{"a"}, {"a", "b"}}, errors.New("declined"): {{"a"}}} {
		begun := types.Cancellation{TaskID: "b", Writing: true}
		var sent [][]string
		var asked []types.Cancellation
		cancel := func(r types.CancelRequest) ([]types.Cancellation, error) {
			sent = append(sent, slices.Clone(r.Writing))
			if slices.Contains(r.Writing, begun.TaskID) {
				return nil, nil
			}
			return []types.Cancellation{begun}, nil
		}
		shown := []types.Cancellation{{TaskID: "a", Writing: true}, {TaskID: "b"}, {TaskID: "c"}}
		err := cancelInRounds(shown, cancel, func(open []types.Cancellation) error {
			asked = append(asked, open...)
			return answer
		})
		if !errors.Is(err, answer) || !reflect.DeepEqual(sent, want) || !slices.Equal(asked, []types.Cancellation{begun}) {
			t.Errorf("with the answer %v: sent %v, asked about %v, returned %v", answer, sent, asked, err)
		}
	}
}

package fleet

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/json"
	"io"
)

// The plans of a batch are nearly the same, and those of a thousand storage servers would not fit into one entry.
// So they are compressed if there is much of them. Otherwise people can read them in the log.
const (
	packPlansFrom = 64 << 10
	maxPlansBytes = 256 << 20
)

// storedPlans has either the answers or Packed.
type storedPlans struct {
	Answers json.RawMessage `json:"answers,omitempty"`
	Packed  []byte          `json:"packed,omitempty"`
	Last    bool            `json:"last,omitempty"`
}

// MarshalJSON writes the stored shape.
func (p Plans) MarshalJSON() ([]byte, error) {
	answers, err := json.Marshal(p.Answers)
	switch {
	case err != nil:
		return nil, err
	case len(answers) < packPlansFrom:
		return json.Marshal(storedPlans{Answers: answers, Last: p.Last})
	case len(answers) > maxPlansBytes:
		return nil, invalid("", "the plans total %d bytes, which exceeds the limit of %d; select fewer machines", len(answers), maxPlansBytes)
	}
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(answers)
	if err := cmp.Or(err, w.Close()); err != nil {
		return nil, err
	}
	return json.Marshal(storedPlans{Packed: packed.Bytes(), Last: p.Last})
}

// UnmarshalJSON reads the stored shape.
func (p *Plans) UnmarshalJSON(data []byte) error {
	var stored storedPlans
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	*p = Plans{Last: stored.Last}
	if len(stored.Packed) == 0 {
		return json.Unmarshal(stored.Answers, &p.Answers)
	}
	return json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(stored.Packed)), maxPlansBytes)).Decode(&p.Answers)
}

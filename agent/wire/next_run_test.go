package wire

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var (
	runNames    = []string{"a", "", "c", "d"}
	runSender   = netip.MustParseAddrPort("192.0.2.1:4780")
	runReceiver = netip.MustParseAddr("192.0.2.2")
)

// Released agents check tickets too. This one is from: printf 'a 192.0.2.2' | openssl dgst -sha256 -hmac key
func TestTicketsKeepTheirValue(t *testing.T) {
	if got := Ticket("key", "a", runReceiver); got != "9709a4346ee768fdecbf4a1ec8fd7949" {
		t.Errorf("the ticket is %s", got)
	}
}

func TestARunIsSpelledOut(t *testing.T) {
	neighbour := func(chunk int) ChunkSource {
		name := runNames[chunk]
		return ChunkSource{Index: chunk, URL: NeighbourURL(runSender, name, Ticket("key", name, runReceiver)), WithinMS: 7, PiecesSum: Pieces(name).Sum()}
	}
	node := func(chunk int) ChunkSource {
		return ChunkSource{Index: chunk, URL: "http://192.0.2.9:80/chunk/" + runNames[chunk], Pieces: Pieces(runNames[chunk])}
	}
	tickets, sums := Tickets("key", runNames[2:], runReceiver), slices.Concat(Pieces("c").Sum(), Pieces("d").Sum())
	pieces := []Pieces{Pieces("c"), Pieces("d")}
	for name, c := range map[string]struct {
		source func(int) ChunkSource
		run    Run
		want   []int
	}{
		"from a neighbour":   {neighbour, Run{Chunks: []int{2, 3}, Tickets: tickets, PiecesSums: sums}, []int{2, 3}},
		"from the node":      {node, Run{Chunks: []int{2, 3}, Pieces: pieces}, []int{2, 3}},
		"a ticket is cut":    {neighbour, Run{Chunks: []int{2, 3}, Tickets: tickets[:31], PiecesSums: sums}, []int{2}},
		"pieces are missing": {node, Run{Chunks: []int{2, 3}, Pieces: pieces[:1]}, []int{2}},
		"zeros":              {node, Run{Chunks: []int{1, 3}, Pieces: pieces}, nil},
		"beyond the image":   {node, Run{Chunks: []int{2, 4}, Pieces: pieces}, []int{2}},
	} {
		var want []ChunkSource
		for _, chunk := range c.want {
			want = append(want, c.source(chunk))
		}
		if got := c.run.After(c.source(0), runNames); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func FuzzRun(f *testing.F) {
	f.Add("http://192.0.2.9/chunk/a", `{"chunks":[2,-1],"pieces":["AA==","AA=="]}`)
	f.Add(NeighbourURL(runSender, "a", "t"), `{"chunks":[3],"tickets":"AAAAAAAAAAAAAAAAAAAAAA==","pieces_sums":"AAAAAAAAAAAAAAAAAAAAAA=="}`)
	f.Fuzz(func(t *testing.T, url, text string) {
		var run Run
		if json.Unmarshal([]byte(text), &run) != nil {
			return
		}
		for _, source := range run.After(ChunkSource{URL: url}, runNames) {
			if name := runNames[source.Index]; name == "" || !strings.Contains(source.URL, "/chunk/"+name) {
				t.Errorf("chunk %d is at %q", source.Index, source.URL)
			}
		}
	})
}

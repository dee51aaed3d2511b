package backup

import (
	"net"
	"testing"

	"github.com/lpmos/lpmos/consensus/roster"
)

func TestAMemberThatAnswersIsFound(t *testing.T) {
	alive, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone := dead.Addr().String()
	dead.Close()
	if found := answering(t.Context(), []roster.Member{{ID: "n2", Address: alive.Addr().String()}, {ID: "n3", Address: gone}}); len(found) != 1 || found[0].ID != "n2" {
		t.Errorf("it found %+v", found)
	}
}

package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

func TestExpectationThatOlderNodesCannotReadWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	node := apitest.NewNodeAt(fleet.LevelObserved)
	server, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	r := batchRack{T: t, node: node, server: server, caller: apitest.Anna}
	r.netboot(1, "")
	const put = "PUT /expectations/e"
	newer := []string{
		`{"select": "*", "expect": "cores=8 threads=16"}`,
		`{"select": "threads>8", "expect": "cores=8"}`,
		`{"select": "name=ser[1-4]", "expect": "cores=8"}`,
	}
	for _, body := range newer {
		r.ask(put, body, 409, "upgrad")
	}
	r.ask(put, `{"select": "threads=many name=ser*", "expect": "cores=8"}`, 200) // a label
	r.propose(fleet.RaiseLevel{Level: fleet.LevelOutages})
	for _, body := range newer {
		r.ask(put, body, 200)
	}
}

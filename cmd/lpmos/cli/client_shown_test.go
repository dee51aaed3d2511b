package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestEachCommandSendsTheFirstRevisionThatItSaw(t *testing.T) {
	t.Parallel()
	var index atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(types.RevisionHeader, fmt.Sprint(index.Add(1)))
		_, _ = fmt.Fprintf(w, `{"name": %q}`, r.Header.Get(types.ShownHeader))
	}))
	defer server.Close()
	connected, err := client.New(server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	node := &Node{Connected: connected}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	for _, first := range []string{"1", "4"} {
		run := node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			for _, want := range []string{"", first, first} {
				echo, err := c.Return(cmd.Context(), "m-1", "")
				if err != nil {
					return err
				}
				if echo.Name != want {
					t.Errorf("the request carried revision %q, want %q", echo.Name, want)
				}
			}
			return nil
		})
		if err := run(cmd, nil); err != nil {
			t.Fatal(err)
		}
	}
}

package installcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestANICFlagThatFixesARefusedReinstallKeepsTheVLAN(t *testing.T) {
	t.Parallel()
	responses := map[string]string{
		"/api/v1/batches/plan":     `{"machines":[{"name":"web-01","problem":"it has no NIC 52:54:00:00:00:01"}]}`,
		"/api/v1/batches/settings": `{"settings":{"network":{"cards":["52:54:00:00:00:01"],"vlan":7}}}`,
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, responses[r.URL.Path])
	}))
	defer node.Close()
	c, err := client.New(node.URL, node.Client())
	if err != nil {
		t.Fatal(err)
	}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	for _, name := range []string{"nic", "image", "profile"} {
		cmd.Flags().String(name, "", "")
	}
	if err := cmd.Flags().Set("nic", "1"); err != nil {
		t.Fatal(err)
	}
	form, err := baseNetwork(cmd, c, types.BatchRequest{Reinstall: true})
	if err != nil || form == nil || form.VLAN != 7 {
		t.Errorf("got %+v and %v, want the saved network with VLAN 7", form, err)
	}
}

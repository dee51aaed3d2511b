// Command terraform-provider-lpmos lets Terraform and OpenTofu take machines from a pool. It is a module of its
// own, so that the node links neither the plugin framework nor gRPC.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
)

var version = "dev"

func main() {
	newProvider := func() provider.Provider { return lpmosProvider{} }
	// The provider is in no registry. Its host is one that cannot exist (RFC 2606), so nobody else can publish under it.
	err := providerserver.Serve(context.Background(), newProvider, providerserver.ServeOpts{Address: "lpmos.invalid/lpmos/lpmos"})
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

package main

import (
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"os"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
)

// serveNetBox serves three devices over HTTPS at $NETBOX, and writes the certificate to a file. The third device has
// neither a serial number nor a MAC address. The file token gets the token, as Windows would save it.
func serveNetBox(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: netbox CA-FILE")
	}
	devices := netboxmock.Servers(3)
	devices[1].Status = "planned"
	devices[2].Status, devices[2].Serial, devices[2].Interfaces = "offline", "", nil
	server := httptest.NewUnstartedServer(&netboxmock.Server{Version: "4.6", Devices: devices})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	ts.Defer(server.Close)
	ts.Setenv("NETBOX", server.URL)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), certificate, 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("token"), []byte("\uFEFF"+netboxmock.TokenV2+"\r\n"), 0o600))
}

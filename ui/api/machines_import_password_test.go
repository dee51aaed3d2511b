package api_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const passwordList = "name,mac,bmc,bmc_password\nweb-1,02:00:00:07:00:01,10.99.0.1,hunter2\n"

func (r batchRack) wantBMCPassword(password string) {
	r.Helper()
	r.node.Cluster.View(func(st *fleet.State) {
		if got := st.MachineByMAC("02:00:00:07:00:01").Power.Password; got != r.node.Config().BMCs.Seal(password) {
			r.Errorf("the stored password is not %q", password)
		}
	})
}

func TestAListsPasswordsAreSealedAndNeverShown(t *testing.T) {
	admin := newBatchRack(t, 0).as("ann", people.Admin)
	admin.ask("POST /machines/import?dry_run=true", passwordList, 200, `"added":1`, "BMC password", "delete the file", "!hunter2")
	admin.ask("POST /machines/import?unknown_as_labels=true", passwordList, 200, `"added":1`, "!hunter2")
	admin.wantBMCPassword("hunter2")
	for _, route := range []string{"/machines", "/machines/web-1/bmc", "/audit", "/machines/export", "/machines/export?format=ansible"} {
		admin.ask("GET "+route, "", 200, "!hunter2", "!"+string(people.HashSecret("hunter2")))
	}
	var stored bytes.Buffer
	admin.node.Cluster.View(func(st *fleet.State) { _ = st.Snapshot().Write(&stored) })
	if strings.Contains(stored.String(), "hunter2") {
		t.Error("the state holds the password")
	}

	for _, list := range []string{passwordList, strings.Replace(passwordList, "hunter2", "", 1), string(admin.ask("GET /machines/export", "", 200))} {
		admin.ask("POST /machines/import", list, 200, `"unchanged":1`)
		admin.wantBMCPassword("hunter2")
	}
	admin.ask("POST /machines/import", strings.Replace(passwordList, "10.99.0.1", "10.99.0.2", 1), 200, `"changed":1`)
	admin.wantBMCPassword("hunter2")

	const byName = "name,ipmi_pass\nweb-1,007\n"
	admin.as("otto", people.Operator).ask("POST /machines/import", byName, 200, `"unchanged":1`, "only an admin")
	admin.wantBMCPassword("hunter2")
	admin.ask("POST /machines/import", byName, 200, `"changes":["BMC password"]`)
	admin.wantBMCPassword("007")
}

func TestARefusedRowOfAListWithPasswordsIsNotQuoted(t *testing.T) {
	admin := newBatchRack(t, 1).as("ann", people.Admin)
	admin.ask("POST /machines/import", "name,mac,iLO password\nweb-1,02:00:00:07:00:01,hunter2\n", 200,
		`"added":1`, `"name":"web-1"`, "no BMC address", "!hunter2")
	for _, list := range []string{
		"name,mac,bmc_password\nhunter2!,02:00:00:07:00:01,",
		"name,mac,bmc_password\nhunter2,,",
		"mac,serial,bmc_password\n52:54:00:07:00:00,hunter2,",
		"mac,preset,bmc_password\n52:54:00:07:00:00,hunter2!,",
		"mac,disk,bmc_password\n52:54:00:07:00:00,hunter2=x,",
		"mac,labels,bmc_password\n52:54:00:07:00:00,hunter2*=x,",
		"mac,bmc,password\n52:54:00:07:00:00,hunter2 x,",
	} {
		admin.ask("POST /machines/import", list, 200, `"refused":1`, "!hunter2")
	}
}

func TestCellsShowWhatChangesAndNoSecret(t *testing.T) {
	admin := newBatchRack(t, 0).as("ann", people.Admin)
	const preview = "POST /machines/import?dry_run=true&cells=true"
	admin.ask(preview, passwordList, 200, `{"field":"bmc_password","value":"set","changed":true}`, "!hunter2", "!10.99.0.1")
	admin.ask(preview, "name,mac,bmc_password\nweb-1,hunter2,", 200, `"refused":1`, "!cells", "!hunter2")
	admin.ask("POST /machines/import", "name,mac,rack\nweb-1,02:00:00:07:00:01,r1\n", 200, `"added":1`, "!cells")
	admin.ask(preview, "name,rack\nweb-1,r2\n", 200,
		`{"field":"macs","value":"02:00:00:07:00:01"}`, `{"field":"label","label":"rack","value":"r2","changed":true,"was":"r1"}`)
}

func TestAListWhosePasswordsAreNotStoredIsToBeKept(t *testing.T) {
	admin := newBatchRack(t, 0).as("ann", people.Admin)
	for _, rows := range []string{"SER-A,,hunter2", "SER-A,10.99.0.1,hunter2\nSER-B,,hunter3", "SER-A,10.99.0.1,hunter2\nSER-B,10.99.0.2,1.00E+05"} {
		admin.ask("POST /machines/import", "serial,bmc,bmc_password\n"+rows, 200, "keep the file", "!delete the file", "!are stored")
	}
}

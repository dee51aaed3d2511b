package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

const needsRackLabel = "## template: jinja\n#cloud-config\nruncmd: [[join, {{ ds.meta_data.lpmos.labels.rack | tojson }}]]\n"

// installCase is an install of the image os on the BIOS machine m1. The image is a cloud image without a login of its
// own, unless the case changes that.
type installCase struct {
	image    func(*wire.ImageFacts)
	ownLogin bool
	hasKey   bool
	userData string
	network  string
	reason   string // of the refusal; empty if there is none
}

func configuredBy(system wire.Configurer) func(*wire.ImageFacts) {
	return func(f *wire.ImageFacts) { f.Config = system }
}

var (
	withoutBootloader = installCase{image: func(f *wire.ImageFacts) { f.BIOS = false }, hasKey: true, reason: "will not boot"}
	withoutLabel      = installCase{hasKey: true, userData: needsRackLabel, reason: "user data"}
	withoutKey        = installCase{reason: "--ssh-keys"}
)

func (c installCase) settings() fleet.Settings {
	set := fleet.Settings{Image: "os", UserData: c.userData, NetworkConfig: c.network}
	if c.hasKey {
		set.SSHKeys = []string{teamKey}
	}
	return set
}

func (c installCase) rack(t *testing.T) batchRack {
	r := newBatchRack(t, 0)
	config := r.node.Config()
	config.ImageLacksLogin = func(string) bool { return !c.ownLogin }
	server, err := api.New(config)
	if err != nil {
		t.Fatal(err)
	}
	r.server = server
	facts := wire.ImageFacts{Version: wire.FactsVersion, Table: "gpt", BIOS: true, Config: wire.ConfigCloudInit}
	if c.image != nil {
		c.image(&facts)
	}
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "os", Digest: strings.Repeat("b", 64), SizeBytes: 1 << 20, Facts: &facts}})
	r.netbootBIOS("1")
	return r
}

func (r batchRack) netbootBIOS(n string) {
	mac := "52:54:00:07:00:0" + n
	r.propose(fleet.ReportMachine{NewID: "m" + n, BootID: "boot", SessionHash: "s" + n, MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, Firmware: wire.Firmware{Mode: "bios"}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Serial: "DISK-" + n, SizeBytes: 1 << 30}}}})
}

func (r batchRack) task(response []byte) (task types.Task) {
	r.Helper()
	if err := json.Unmarshal(response, &task); err != nil {
		r.Fatal(err)
	}
	return task
}

// reviewedBatch is the approval of what a review of m1 shows.
func (r batchRack) reviewedBatch(set fleet.Settings, roll *types.Roll) types.NewBatch {
	r.Helper()
	request := types.BatchRequest{Selection: types.Selection{Machines: []string{"m1"}}, Settings: set, Roll: roll, Restart: true}
	batch := types.NewBatch{Settings: set, Roll: roll, BatchApproval: r.tick(r.ask("POST /batches/plan", request, 200, `"plan_hash"`))}
	batch.Restart = true
	return batch
}

func (r batchRack) wantApproved(want bool) {
	r.Helper()
	var task *fleet.Task
	r.node.Cluster.View(func(st *fleet.State) { task = st.OpenTask(st.Machine("m1")) })
	if got := task != nil && task.Approval != nil; got != want {
		r.Fatalf("got an approved task: %v, want %v", got, want)
	}
}

func TestWhichInstallsAreKnownToFail(t *testing.T) {
	t.Parallel()
	const config = "#cloud-config\n"
	const template = "## template: jinja\n" + config
	const longVLANName = "version: 2\nethernets: {a: {match: {macaddress: '{{mac}}'}}}\nvlans: {storage-network.30: {id: 30, link: a}}\n"
	const dhcpOnAll = "ethernets: {all: {match: {name: 'e*'}, dhcp4: true}}\n"
	const static = "version: 2\nethernets: {eno1: {addresses: [192.0.2.5/24]}}\n"
	keepsNetwork := func(f *wire.ImageFacts) { f.Network = &wire.ImageNetwork{OverriddenBy: "/etc/cloud/cloud.cfg"} }
	const unequalOverrides = "version: 2\nethernets: {eno1: {dhcp4: true, dhcp6: true, dhcp4-overrides: {use-dns: false}}}\n"
	withNetplan := func(f *wire.ImageFacts) { f.Network = &wire.ImageNetwork{Backend: wire.BackendNetplan} }
	noSeed := func(f *wire.ImageFacts) { f.NoSeed = "full" }
	for name, c := range map[string]installCase{
		"no bootloader":               withoutBootloader,
		"a missing label":             withoutLabel,
		"a Jinja error":               {hasKey: true, userData: "## template: jinja\n" + config + "runcmd: ['{{.Driver}}']\n", reason: "user data"},
		"no header":                   {hasKey: true, userData: "apt install nginx\n", reason: "user data"},
		"unusable commands":           {hasKey: true, userData: config + "runcmd: reboot\n", reason: "user data"},
		"no key":                      withoutKey,
		"no key, only packages":       {userData: config + "packages: [nginx]\nruncmd: []\n", reason: "--ssh-keys"},
		"user data drops the key":     {hasKey: true, userData: config + "cloud_init_modules: [set_hostname]\n", reason: "prevents the SSH keys"},
		"no cloud-init":               {image: configuredBy(wire.ConfigNone), hasKey: true, reason: "cannot install the SSH keys"},
		"a script that cannot run":    {image: configuredBy(wire.ConfigNone), userData: "#!/bin/sh\njoin\n", reason: "cannot install the SSH keys"},
		"no room for the seed":        {image: noSeed, hasKey: true, reason: "cannot install the SSH keys"},
		"a nameless user":             {hasKey: true, userData: config + "users: [default, {groups: sudo}]\n", reason: "user data"},
		"a file without a path":       {hasKey: true, userData: config + "write_files: [{content: x}]\n", reason: "user data"},
		"user data is never read":     {image: configuredBy(wire.ConfigNone), ownLogin: true, userData: config + "packages: [nginx]\n", reason: "cannot apply user data"},
		"network is never read":       {image: noSeed, ownLogin: true, network: "version: 2\n" + dhcpOnAll, reason: "cannot apply user data or network"},
		"network has no version":      {hasKey: true, network: dhcpOnAll, reason: "add version: 2"},
		"the image keeps its network": {image: keepsNetwork, hasKey: true, network: static, reason: "prepare os --network"},
		"NICs outside network":        {hasKey: true, network: "network: {version: 2}\n" + dhcpOnAll, reason: "indent it under network"},
		"a long name, with variables": {hasKey: true, network: longVLANName, reason: "15 characters"},
		"netplan rejects the file":    {image: withNetplan, hasKey: true, network: unequalOverrides, reason: "dhcp6-overrides"},
		"a printed label":             {hasKey: true, userData: template + "locale: {{ ds.meta_data.lpmos.labels.rack }}\n", reason: "user data"},
		"a misspelled variable":       {hasKey: true, userData: template + "locale: {{ ds.meta_data.lpmos.gatway }}\n", reason: "user data"},
		"no template header":          {hasKey: true, userData: config + "locale: a{{ ds.meta_data.lpmos.name }}\n", reason: "user data"},
		"a section twice":             {hasKey: true, userData: config + "runcmd: [a]\nruncmd: [b]\n", reason: "user data"},
		"a misspelled section":        {hasKey: true, userData: config + "run_cmd: [a]\n", reason: "user data"},
		"invalid Talos config":        {image: configuredBy(wire.ConfigTalos), userData: "version: v1alpha1\nmachine: {type: worker}\nmachine: {}\ncluster: {}\n", reason: "user data"},

		"a network file":                {hasKey: true, network: "version: 2\n" + dhcpOnAll},
		"netplan may not be used":       {hasKey: true, network: unequalOverrides},
		"a printed variable":            {hasKey: true, userData: template + "locale: {{ ds.meta_data.lpmos.name }}\n"},
		"DHCP with its own network":     {image: keepsNetwork, hasKey: true, network: "version: 2\n" + dhcpOnAll},
		"a key":                         {hasKey: true},
		"a password":                    {userData: config + "password: x\n"},
		"a command":                     {userData: config + "runcmd: [join]\n"},
		"a script":                      {userData: "#!/bin/sh\njoin\n"},
		"an included file":              {userData: "#include\nhttp://192.0.2.1/\n"},
		"a login of its own":            {ownLogin: true},
		"own login and no cloud-init":   {image: configuredBy(wire.ConfigNone), ownLogin: true, hasKey: true},
		"an unknown key":                {hasKey: true, userData: config + "of_a_newer_version: 1\n"},
		"no header for an unknown tool": {image: configuredBy(""), hasKey: true, userData: "apt install nginx\n"},
		"Talos":                         {image: configuredBy(wire.ConfigTalos)},
		"Talos for metal":               {image: configuredBy(wire.ConfigTalosMetal)},
		"Windows":                       {image: configuredBy(wire.ConfigWindows)},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.rack(t)
			batch := r.reviewedBatch(c.settings(), nil)
			if c.reason != "" {
				r.ask("POST /batches", batch, 412, "--allow-lockout", c.reason)
				r.wantApproved(false)
				batch.AllowLockout = true
			}
			r.ask("POST /batches", batch, 201, "!left_out")
			r.wantApproved(true)
		})
	}
}

// approvalRoute prepares an approval of an install on m1. It returns a request with or without the override, and the
// status codes of a refusal and of a success.
type approvalRoute func(r batchRack, set fleet.Settings) (route string, body func(allow bool) any, refused, done int)

func viaBatch(prepare func(batchRack), roll *types.Roll) approvalRoute {
	return func(r batchRack, set fleet.Settings) (string, func(bool) any, int, int) {
		prepare(r)
		batch := r.reviewedBatch(set, roll)
		return "POST /batches", func(allow bool) any {
			batch.AllowLockout = allow
			return batch
		}, 412, 201
	}
}

func viaTask(prepare func(batchRack, types.Task)) approvalRoute {
	return func(r batchRack, set fleet.Settings) (string, func(bool) any, int, int) {
		task := r.task(r.ask("POST /tasks", types.TaskRequest{MachineID: "m1", Settings: set}, 201, `"will_fail"`))
		prepare(r, task)
		return "PUT /tasks/" + task.ID + "/approve", func(allow bool) any {
			return types.Decision{Approved: true, PlanHash: task.PlanHash, AllowLockout: allow}
		}, 409, 200
	}
}

func (r batchRack) addToPool() {
	r.ask("PUT /pools/lab", `{"machines": ["m1"]}`, 200)
	approval := r.tick(r.ask("GET /pools/lab/review", "", 200))
	approval.Plans[0].Disks = 1
	r.ask("POST /pools/lab/approve", map[string]any{"plans": approval.Plans, "confirm": approval.Confirm}, 200)
}

func allocationOf(set fleet.Settings, allow bool) types.AllocationRequest {
	return types.AllocationRequest{Count: 1, Purpose: "tests", Install: &types.AllocationInstall{Settings: set, AllowLockout: allow}}
}

var approvalRoutes = map[string]approvalRoute{
	"a batch":    viaBatch(func(batchRack) {}, nil),
	"in advance": viaBatch(func(r batchRack) { r.propose(fleet.LeaveAgent{SessionHash: "s1"}) }, nil),
	"a rollout":  viaBatch(func(batchRack) {}, &types.Roll{AtATime: 1}),
	"a holder's install": viaBatch(func(r batchRack) {
		r.addToPool()
		r.ask("POST /pools/lab/allocate", types.AllocationRequest{Count: 1, Purpose: "tests"}, 200)
	}, nil),
	"a task": viaTask(func(batchRack, types.Task) {}),
	"a retry": viaTask(func(r batchRack, task types.Task) {
		r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash, AllowLockout: true}, 200)
		r.ask("POST /tasks/"+task.ID+"/cancel", "", 200)
		r.ask("POST /tasks/"+task.ID+"/retry", "", 200)
	}),
	"a new task": func(r batchRack, set fleet.Settings) (string, func(bool) any, int, int) {
		request := types.TaskRequest{MachineID: "m1", Settings: set}
		hash := r.task(r.ask("POST /plan", request, 200, `"will_fail"`)).PlanHash
		return "POST /tasks", func(allow bool) any {
			request.Approve = &types.TaskApproval{PlanHash: hash, AllowLockout: allow}
			return request
		}, 409, 201
	},
	"a waiting batch": func(r batchRack, set fleet.Settings) (string, func(bool) any, int, int) {
		unapproved := types.NewBatch{Settings: set, BatchApproval: types.BatchApproval{Plans: []types.ApprovedPlan{{MachineID: "m1"}}}}
		id := r.task(r.ask("POST /batches", unapproved, 201, "!left_out")).ID
		approval := r.tick(r.ask("GET /batches/"+id+"/review", "", 200, `"will_fail"`))
		return "POST /batches/" + id + "/approve", func(allow bool) any {
			approval.AllowLockout = allow
			return approval
		}, 412, 200
	},
	"an allocation": func(r batchRack, set fleet.Settings) (string, func(bool) any, int, int) {
		r.addToPool()
		r.ask("POST /pools/lab/check", allocationOf(set, false), 400, "--allow-lockout")
		r.ask("POST /pools/lab/check", allocationOf(set, true), 200)
		return "POST /pools/lab/allocate", func(allow bool) any { return allocationOf(set, allow) }, 409, 200
	},
}

func TestEveryApprovalRefusesAKnownFailure(t *testing.T) {
	t.Parallel()
	for way, prepare := range approvalRoutes {
		for _, c := range []installCase{withoutBootloader, withoutLabel, withoutKey} {
			t.Run(way+"/"+c.reason, func(t *testing.T) {
				r := c.rack(t)
				route, body, refused, done := prepare(r, c.settings())
				r.ask(route, body(false), refused, "--allow-lockout", c.reason)
				r.wantApproved(false)
				r.ask(route, body(true), done)
				r.wantApproved(true)
			})
		}
	}
}

func TestTheDefaultPresetsKeyIsALogin(t *testing.T) {
	r := withoutKey.rack(t)
	r.ask("PUT /presets/keys", `{"default":true,"ssh_keys":["`+teamKey+`"]}`, 200)
	task := r.task(r.ask("POST /tasks", `{"machine_id":"m1","os_type":"os"}`, 201, "!will_fail"))
	r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash}, 200)
	r.wantApproved(true)
}

func TestALeftOutMachineDoesNotShowUserDataToViewers(t *testing.T) {
	r := withoutLabel.rack(t)
	r.netbootBIOS("2")
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m2", Labels: map[string]string{"rack": "r7"}}}})
	set := withoutLabel.settings()
	review := r.ask("POST /batches/plan", types.BatchRequest{Selection: types.Selection{Select: "*"}, Settings: set}, 200, "labels.rack")
	id := r.task(r.ask("POST /batches", types.NewBatch{Settings: set, BatchApproval: r.tick(review)}, 201)).ID
	r.wantApproved(false)
	r.as("vic", people.Viewer).ask("GET /batches/"+id, "", 200, `"failed":1`, "would discard user data", "!labels.rack")
}

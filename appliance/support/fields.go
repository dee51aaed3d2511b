package support

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// omitted replaces a value, so that the reader still sees that there was one.
const omitted = "[omitted]"

const stallFields = " stall at hint id node since text"

// fields names the fields that each section may have, at any depth. NAME/* is a map whose keys are
// data, and so is a section with *. Fields that hold or quote free text from users do not belong here:
// user data and warnings about it, notes, labels, kernel arguments, DHCP options, scripts and URLs.
var fields = map[string]string{
	"host":   "kernel arch cpus uid",
	"files":  "*",
	"doctor": "verdict cause checks under id of depth reason fix hidden",
	"configuration": `region name data_dir user listen tls_cert tls_key hosts boot_port interfaces reservations uefi_loader
		https_boot election_timeout release_after no_router_advertisement tftp_single_port copy_limit fetch_from catalog log_level
		log_format ui_dir cluster_listen cluster_address mode range router dns beside_other_server no_probe networks network
		relays domain search ntp routes mtu lease_time next_server machine address send_limit uplink_limit no_sharing
		only_listed permanent_lease_time`,
	"health": "index leader node problems region status time uptime_seconds version",
	"cluster": `alarms applied committed heard_at leader members node problem problems quorum removed role summary term address
		clock_off_seconds dashboard described id lag name reachable region round_trip_ms seen_at version voter warnings
		authority_expires tls_cert_expires certificate_expires free_bytes actions lagging no_leader split in_emergency unclean_start
		services service subject state fix kind text`,
	"network": `counters/* interfaces machines sightings transfers address behind_relays mode name range mac machine_id kind
		stage step places running waiting dropped problem fix count first last interface interface_network network source
		relay link_selection suggested_network suggested_router suggested_relays
		only_listed permanent_lease_time cluster_settings/* via values/*` + stallFields,
	"network_settings": `networks unreachable network mode relayed via nodes name region interface pending problem settings key value
		source file_value usage size used free warnings revision changed_at`,
	"policy":        "approval_cap approval_life_minutes approval_window_minutes changed_at power_gap_seconds second_approver soft_off_seconds",
	"leases":        "address mac machine machine_id node state until why",
	"stored_leases": "addr mac until",
	"machines": `actions address addresses/* agent_ip assigned/* contact_at disk dns first_seen gateway held reason ids macs serial uuid
		installed came_up first_boot result failed_modules hostname ip image task_id path wwn every_boot last_boot next_boot profile erases expires waits lost name not_booted
		phase phase_text power checked_at critical doing driver kind problem state unverified protected question region_id reported_at rival
		boot_mac summary cores cpu disks disk_count external contents_text model size_bytes firmware bios_version bmc_version memory_bytes nics product threads vendor
		bmc_job stage open applied
		planned mirror second by_system partition data kept parts raid volumes filesystem
		encrypted fast_boot_text hung_model troubles trust_tier erased method runs_nothing storage arrays members absent stopped level faults unfinished unseen_since` + stallFields,
	"tasks": `actions approval approved expires_at batch_id came_up first_boot result failed_modules hostname ip created_at disk_layout disk keep_root_size error code
		message untouched finished_at generation held reason image logs machine_id machine_name network_config os_type os_version
		fast_boot erase erase_others emptying command state text phase phase_text progress percentage stage region_id reported_at started_at status target_mac updated_at` + stallFields,
	"batches": "actions created_at erase erased failed finished_at id image machines machine_id name state task_id text total up waiting",
	"images": `arch copies complete incomplete problem silent text created_at facts bios fixed kernel lacks no_entry no_seed os root table uefi
		name os_type os_version sector_bytes size_bytes stored_bytes used_by`,
	"profiles": "arch built_in created_at erases kind name bios uefi kernel initrds signed_by size_bytes",
}

// logFields are the attributes of log records. Tokens, sessions, pairing codes and the paths of
// requests are not among them.
const logFields = `time level msg action addr address after asked because capabilities card certificate_until change changed cluster
	connections copy count dashboard disks doing ends err error fault file folder from heard hint hostname image index interface ip keys
	last_from left_out_before mac machine method mode name names network next node nodes noticed_by panic part profile range reason
	refused_before region reservations retry_in server stack stage stall status step task term to user version was webhook what which who why`

type allowList struct {
	names    map[string]bool
	scrubbed map[string]string // scrub is slow, and most texts of a list repeat
}

func newAllowList(names string) allowList {
	list := allowList{names: map[string]bool{}, scrubbed: map[string]string{}}
	for _, name := range strings.Fields(names) {
		list.names[name] = true
	}
	return list
}

// allowed returns v as JSON values, with only the named fields.
func (l allowList) allowed(v any) (any, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var tree any
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(&tree); err != nil {
		return nil, err
	}
	return l.filter(tree, l.names["*"]), nil
}

// filter changes decoded JSON in place.
func (l allowList) filter(v any, anyKey bool) any {
	switch v := v.(type) {
	case string:
		if _, isKnown := l.scrubbed[v]; !isKnown {
			l.scrubbed[v] = scrub(v)
		}
		return l.scrubbed[v]
	case []any:
		for i := range v {
			v[i] = l.filter(v[i], false)
		}
	case map[string]any:
		for name, value := range v {
			if anyKey || l.names[name] || l.names[name+"/*"] {
				v[name] = l.filter(value, l.names[name+"/*"])
			} else if value != nil && value != "" {
				v[name] = omitted
			}
		}
	}
	return v
}

// secretShapes are a second line of defence, for secrets that an allowed message quotes.
var secretShapes = []struct {
	pattern *lazyregexp.Regexp
	with    string
}{
	{lazyregexp.New(`(?s)-----BEGIN .*`), omitted},
	{lazyregexp.New(`(://)[^\s/"]*@`), "$1"},                                               // a URL's user and password
	{lazyregexp.New(`(://[^\s/?#"]*)[/?#][^\s"]+`), "$1/" + omitted},                       // login links, webhooks, signed downloads
	{lazyregexp.New(`((?:kernel.args|option[ .]\d+|boot_file)[^"]*)".*"`), "$1" + omitted}, // errors in the configuration
	{lazyregexp.New(`(?i)((?:password|passphrase|secret|token)=)\S+`), "$1" + omitted},
	{lazyregexp.New(`\b[0-9A-Z]{5}(-[0-9A-Z]{5}){3}\b`), omitted}, // setup and login codes
	{lazyregexp.New(`[\w-]{43,}|[[:alnum:]]{32,}`), omitted},      // sessions and tokens; ids and UUIDs are shorter
}

func scrub(text string) string {
	for _, shape := range secretShapes {
		text = shape.pattern.ReplaceAllString(text, shape.with)
	}
	return text
}

package finding

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// aboutCarriedNetwork has the sentences about the network that a machine keeps when it comes in without PXE.
var aboutCarriedNetwork = Wording{
	"bond_without_mode":        "an additional network on machine {machine} has multiple NICs but no bond mode|; specify a mode, such as bond=802.3ad",
	"network_amended":          "keeps the current network configuration, with your network settings applied on top",
	"network_dropped":          "not carried over ({reason}): {items}",
	"network_kept":             "keeps the current network configuration",
	"network_line":             "{subject}: {text}",
	"network_ignored":          "image {image} would ignore the {settings} because {because}",
	"network_overridden":       "{file} disables or replaces them",
	"network_packages_missing": "it uses {backend} without {packages}",
	"cloud_init_too_old":       "its cloud-init is too old to configure them for {backend}",
	"prepare_network":          "|run sudo lpmos image prepare {image} --network",
	"cannot_prepare_network":   "|correct that in the image and import it again (lpmos image prepare {image} --network cannot: {note})",
	"use_other_backend":        "|use an image with netplan, NetworkManager, or cloud-init 25.3 or later",
	"untagged_gets_link_mtu":   "network {network} has no VLAN, so it also gets the link MTU {mtu}|; if that network has no jumbo frames, give it a VLAN or its own NIC",
	"network_not_applied":      "LPMOS cannot configure the network in image {image}, so the OS will probably use DHCP",

	// The reasons of a lockout.
	"lockout":                     "{because}",
	"network_file_unread":         "no address was found in the network configuration, so the machine may become unreachable|; write the file without YAML anchors and block scalars",
	"route_back_lost":             "the new OS would lose its route from {address} back to the SSH client {client}[, currently via {link}]|; add the route with --route or --gateway",
	"session_address_lost":        "the new OS would lose {address}, the address used for the last SSH login|; to keep the current network, do not specify another address, and add --without network if a preset has network settings",
	"session_address_not_carried": "the new OS would lose {address}, the address used for the last SSH login, because it is not carried over|; log in using an address that is carried over",
	"session_link_changed":        "{address}, the address used for the last SSH login, would move from {was} to {now}|; to keep the current interface, do not specify another, and add --without network if a preset has network settings",
	"session_port_lost":           "the new OS would not listen on port {port}, which the last SSH login used, because LPMOS cannot configure image {image}",
	"user_data_moves_sshd":        "the user data moves sshd to port {new_port}, but the last SSH login used port {port}|; add Port {port} to the sshd settings in the user data",
}

// NetworkLines takes the notes that describe the new OS's network out of a worded plan's notes.
func NetworkLines(p *wire.Plan, notes []string) (lines, others []string) {
	lines = textsOf(p, "network_line")
	return lines, slices.DeleteFunc(slices.Clone(notes), func(note string) bool { return slices.Contains(lines, note) })
}

// Lockouts returns the warnings by which a plan would cut the way of the last SSH login.
func Lockouts(p *wire.Plan) []string { return textsOf(p, "lockout") }

func textsOf(p *wire.Plan, kind string) (texts []string) {
	for _, f := range p.Findings {
		if f.Kind == kind {
			texts = append(texts, Text(f))
		}
	}
	return texts
}

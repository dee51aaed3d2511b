// Generated from fleet.RecordFields by go test ./ui -update. Do not edit.

/** The fields of a machine's record that have no place of their own. */
export const furtherFields = /** @type {const} */ ([
  { key: 'boots_by', title: 'Boots by', hint: 'Boot method: network, virtual-media (the BMC mounts a boot ISO), or disk (like network, but boots the agent only on request).' },
  { key: 'address6', title: 'IPv6 address', hint: 'IPv6 address for presets with --ipv6, such as 2001:db8::5/64.' },
  { key: 'gateway6', title: 'IPv6 gateway', hint: 'IPv6 gateway address, for presets with --ipv6.' },
  { key: 'region', title: 'Region', hint: 'Region name; if empty, the region is derived from the IP address.' },
  { key: 'bond_macs', title: 'Bonded NICs', hint: 'MACs of NICs that share one DHCP address, separated by commas; a semicolon starts another bond.' },
  { key: 'bootloader', title: 'Bootloader', hint: 'Bootloader for network boots: auto, ipxe, ipxe-2019, ipxe-drivers or shim; overrides uefi_loader.' },
]);

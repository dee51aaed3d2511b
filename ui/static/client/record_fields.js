// Generated from fleet.RecordFields by go test ./ui -update. Do not edit.

/** The fields of a machine's record that have no place of their own. @type {{key: string, title: string, hint: string}[]} */
export const furtherFields = [
  { key: 'boots_by', title: 'Boots by', hint: 'The way that it boots: network, virtual-media (its BMC inserts the agent), or disk (as network, but it starts the agent only when asked).' },
  { key: 'address6', title: 'IPv6 address', hint: 'IPv6 address for presets with --ipv6, such as 2001:db8::5/64.' },
  { key: 'gateway6', title: 'IPv6 gateway', hint: 'Address of the IPv6 gateway, for presets with --ipv6.' },
  { key: 'region', title: 'Region', hint: 'Name of its region; if empty, the region follows its address.' },
  { key: 'bond_macs', title: 'Bonded NICs', hint: 'MACs of NICs that share one DHCP address, separated by commas; a semicolon starts another bond.' },
];

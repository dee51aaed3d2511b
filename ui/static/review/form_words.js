// @ts-check
// The node's advice names the CLI's flags. Beside a form, it names the fields that do the same. No DOM.

/** @type {Record<string, string>} */
const switches = {
  mirror: 'Mirror', 'erase-others': 'Other disks: Erase', 'allow-unencrypted': 'Allow an unencrypted OS', 'skip-clear': 'Do not clear used disks',
  static: 'IP address: Static IP', network: 'Additional networks', route: 'Routes', gateway: 'Gateway', data: 'Data disks',
  'any-contents': 'Erase these disks whatever they now hold', 'network-config': 'Network YAML', ready: 'Readiness check',
  'allow-lockout': 'Install anyway', 'fast-boot': 'Fast boot', 'static=false': 'IP address: DHCP', 'over-cap': 'Override the cap for this approval only',
  ipv6: 'Static IPv6', 'ipv6-only': 'Static IPv6',
};

/** These flags may be followed by a value. @type {Record<string, string>} */
const fields = {
  disk: 'Disk', image: 'Image', preset: 'Preset', 'old-data': 'Existing data disks', 'ssh-keys': 'SSH keys', 'user-data': 'User data',
  nic: 'NICs', bond: 'Bond mode', vlan: 'VLAN', dns: 'DNS servers', names: 'Hostnames', 'also-disk': 'Additional installer disks',
};

const flag = /(?<![\w-])--([a-z][a-z\d-]*(?:=false)?)(?: (?!(?:to|or|and|if)\b|--)([^\s;:]*[^\s;:,.)]))?/g;

/** @param {string} whole @param {string} name @param {string} [nextWord] */
function fieldFor(whole, name, nextWord) {
  if (name === 'without' && Object.hasOwn(fields, nextWord ?? '')) return `an empty “${fields[nextWord ?? '']}” field`;
  if (Object.hasOwn(switches, name)) return `“${switches[name]}”${nextWord && nextWord !== 'flags' ? ` ${nextWord}` : ''}`;
  if (!Object.hasOwn(fields, name)) return whole;
  const isExample = !nextWord || name === 'ssh-keys' || name === 'user-data' || /^[A-Z,]+$/.test(nextWord);
  return isExample ? `the “${fields[name]}” field` : `“${fields[name]}: ${nextWord}”`;
}

/** A whole command stays as it is, because it is meant for a terminal. @param {string} text */
export function inFormWords(text) {
  return text.split(/(\blpmos [^;]*)/).map((piece, i) => (i % 2 ? piece : piece.replace(flag, fieldFor))).join('');
}

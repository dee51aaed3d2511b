// The DHCP options that hosts get from their old server, and will not get in the same way from LPMOS.

import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {API.DHCPDifference[]} differences @returns {HTMLElement} */
export function differenceTable(differences) {
  const options = new Set(differences.map((d) => d.option)).size;
  const heads = ['Option', 'Old server', 'LPMOS', 'Hosts', 'Next step'];
  return h('details.host-differences', { open: true },
    h('summary', null, `${plural(options, 'DHCP option', 'DHCP options')} will differ from the old server`),
    h('div', { tabIndex: 0, role: 'region', aria: { label: 'DHCP options that differ' } },
      h('table.plain', null,
        h('thead', null, h('tr', null, heads.map((head) => h('th', { scope: 'col' }, head)))),
        h('tbody', null, differences.map(row)))));
}

/** @param {API.DHCPDifference} d */
function row(d) {
  const more = d.hosts - d.examples.length;
  return h('tr', null,
    h('th', { scope: 'row' }, d.code && !d.option.startsWith('option.') ? `${d.option} (${d.code})` : d.option),
    [d.old, d.new].map((value) => h('td', null, value ? h('span.mono', null, value) : h('span.soft', null, 'not sent'))),
    h('td', null, d.examples.join(', '), more > 0 && ` and ${more.toLocaleString('en')} more`),
    h('td', null, d.fix));
}

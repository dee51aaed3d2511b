// The menus of the page of machines. They are loaded when the first of them is opened.

import { $ } from './columns.js';
import { opens, rule } from '../lib/menu.js';
import { columnChooser } from './column_chooser.js';
import { filterMenu } from './filter_menu.js';
import { opensPanel } from './popover.js';

/** @typedef {import('../main.js').App} App */

/** Takes over the buttons, and opens the menu of the one that was pressed. @param {App} app @param {HTMLElement} pressed */
export function start(app, pressed) {
  if (!pressed.onclick) return; // a second click came while this was loading
  for (const id of ['more', 'group', 'filter', 'columns']) $(id).onclick = null;
  opens($('more'), () => moreItems(app));
  opens($('group'), () => groupItems(app.list));
  opensPanel($('filter'), () => filterMenu(app));
  opensPanel($('columns'), () => columnChooser(app.list));
  pressed.click();
}

/** @param {App} app @returns {import('../lib/menu.js').Items} */
function moreItems(app) {
  const why = app.why(), empty = !app.list.lines.rows.some((r) => r.machine);
  return [
    { act: 'import', label: 'Import a host list…', hint: 'From a spreadsheet, CSV, YAML or a DHCP server', why, run: () => $('import').click() },
    { act: 'add', label: 'Add machine…', hint: 'By MAC address or serial number', why, run: () => $('add').click() },
    { act: 'create', label: 'New install…', hint: 'By name or MAC address, even before the first boot', why, run: () => $('new-task').click() },
    { act: 'ssh', label: 'Install over SSH…', hint: 'Replace a running Linux OS without PXE', run: () => app.dialog('machine/over_ssh', (m) => m.open(app)) },
    { act: 'discover', label: 'Discover BMCs…', hint: 'Find machines by scanning a network for BMCs', why: app.why('admin'), run: () => app.dialog('bmc/discovery', (m) => m.discoverBMCs('')) },
    rule,
    { act: 'export', label: 'Export…', hint: 'Save the selected or listed machines as CSV, YAML or an inventory', why: empty ? 'No machines to export.' : '', run: () => app.dialog('list/export', (m) => m.open(app)) },
  ];
}

/** @param {import('./list.js').List} list @returns {import('../lib/menu.js').Items} */
function groupItems(list) {
  const by = (/** @type {string} */ group) => () => list.change({ group, sort: '' });
  const labels = [...list.tally.labels].sort();
  return [
    { label: 'State', hint: 'Machines that need attention come first', run: by('') },
    rule,
    ...labels.map((key) => ({ label: key, run: by(key) })),
    labels.length === 0 && { label: 'Label', why: 'No machines have labels yet.' },
  ];
}

// @ts-check
// Shows which firmware versions differ between selected machines of the same model.

import { machines, someOf } from '../batch/actions.js';
import { call } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { filterValue } from '../list/columns.js';

/** @import * as API from '../types.js' */

/** @param {string[]} names @param {() => void} close */
const linkTo = (names, close) =>
  h('a', { href: `#/?${new URLSearchParams({ q: `name=${names.map(filterValue).join(',')}` })}`, onclick: close }, someOf(names));

/** @param {API.BIOSModel} model @param {() => void} close */
function modelSection({ model, machines: names, differences }, close) {
  const rows = (differences ?? []).map((d) => [d.name, d.missing ? h('span.soft', null, 'not listed') : mono(d.value), linkTo(d.machines, close)]);
  const none = names.length > 1 ? 'All versions are the same.' : 'No other selected machine is of this model.';
  return h('section', null, h('h3', null, `${model || 'Unknown model'}: ${machines(names.length)}`),
    rows.length ? wideTable(['Component', 'Version', 'Machines'], rows) : h('p.soft', null, none));
}

/** @param {string[]} ids */
export async function compare(ids) {
  const body = h('div', { role: 'status' }, h('p.soft', null, 'Reading the versions from the BMCs…'));
  const stop = new AbortController();
  const dialog = show({ title: `Firmware versions of ${machines(ids.length)}`, cancel: 'Close', body, closed: () => stop.abort() });
  try {
    /** @type {API.BIOSComparison} */
    const { models, failed = [] } = await call('POST', '/firmware-comparisons', { machines: ids }, stop.signal);
    body.replaceChildren(...(models ?? []).map((model) => modelSection(model, () => dialog.close())),
      ...failed.map(({ name, problem }) => h('p.note', null, h('b', null, `${name} was not compared: `), problem)));
  } catch (e) {
    body.replaceChildren(errorNote(e));
  }
}

// Which columns the table shows, and where. This depends on the window and on the user's choice, never on the data.

import { allColumns } from './columns.js';

/** @typedef {import('./columns.js').Column} Column */

// In pixels, as in list.css: between two columns, and around all of them.
const gap = 16, frame = 34;

/** The default columns. A narrow window drops groups from the end. */
const defaults = [
  ['ip', 'power'], ['image'], ['holder', 'pool'], ['label:rack', 'label:role'], ['hw', 'model'], ['serial', 'mac'],
];

/**
 * @param {number} room the available width in pixels, or 0 where rows are cards
 * @param {string[]|undefined} chosen the IDs of the columns that the user has chosen
 * @param {string} sorted the ID of the sort column
 */
export function layout(room, chosen, sorted) {
  if (!room) return { ...arrange(defaults[0]), width: 0 };
  if (chosen) return arrange(chosen);
  const first = (/** @type {number} */ count) => arrange([...defaults.slice(0, count).flat(), sorted]);
  let count = defaults.length;
  while (count > 1 && first(count).width > room) count--;
  return first(count);
}

/** A row has two lines. A column goes below its partner if both are shown. @param {string[]} ids */
function arrange(ids) {
  const labels = new Set(ids.filter((id) => id.startsWith('label:')).map((id) => id.slice('label:'.length)));
  const shown = allColumns([...labels]).filter((c) => c.always || ids.includes(c.id));
  const tops = shown.filter((c) => !shown.some((other) => other.id === c.below));
  /** @type {Column[]} */
  const columns = tops.flatMap((top, i) => {
    const lower = shown.find((c) => c.below === top.id);
    if (!lower) return [{ ...top, track: i + 1 }];
    return [{ ...top, track: i + 1, line: 'upper' }, { ...lower, track: i + 1, line: 'lower' }];
  });
  return {
    columns,
    tracks: tops.map((c) => (c.grow ? `minmax(${c.width}px, ${c.grow}fr)` : `${c.width}px`)).join(' '),
    width: tops.reduce((sum, c) => sum + c.width + gap, frame - gap),
  };
}

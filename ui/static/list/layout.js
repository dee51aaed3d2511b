// Which columns the table shows, and where. This depends on the window, the user's choice and which columns are empty.

import { allColumns, findColumn } from './columns.js';

/** @typedef {import('./columns.js').Column} Column */

// In pixels, as in list.css: between two columns, and around all of them.
const gap = 16, frame = 34;

/** The default columns. A narrow window drops groups from the end. */
const defaults = [
  ['ip', 'power'], ['image'], ['holder', 'pool'], ['label:rack', 'label:role'], ['hw', 'model'], ['gpu'], ['serial', 'mac'],
];

/**
 * @param {number} room the available width in pixels, or 0 where rows are cards
 * @param {string[]|undefined} chosen the IDs of the columns that the user has chosen
 * @param {string} sorted the ID of the sort column
 * @param {(column: Column) => boolean} [isEmpty] whether no machine has a value
 */
export function layout(room, chosen, sorted, isEmpty = () => false) {
  if (!room) return { ...arrange(defaults[0]), width: 0 };
  if (chosen) return arrange(chosen);
  // Most fleets have no GPUs, and should not lose the serial numbers to that column.
  const gpu = findColumn('gpu');
  const groups = gpu && isEmpty(gpu) ? defaults.filter(([id]) => id !== 'gpu') : defaults;
  const first = (/** @type {number} */ count) => arrange([...groups.slice(0, count).flat(), sorted]);
  let count = groups.length;
  while (count > 1 && first(count).width > room) count--;
  // The room of empty columns goes to the others, not to further columns, so that problems wrap less.
  const used = first(count).columns.filter((c) => c.always || c.id === sorted || defaults[0].includes(c.id) || !isEmpty(c));
  return arrange(used.map((c) => c.id));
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

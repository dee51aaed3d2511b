// Where the machines of one rack are drawn, from their labels unit and height. No DOM.

import { natural } from '../list/columns.js';

/** @typedef {import('../list/row.js').Row} Row */
/** @typedef {{row: Row, low: number, high: number, lane: number, lanes: number}} Slot */

const highestUnit = 60;
/** Machines that claim the same unit stand side by side, as in a chassis of four. */
const mostLanes = 4;

/** Reads "7", "U07" or "7-8", and a height such as "2" or "2U". @param {string} unit @param {string} height */
export function units(unit, height) {
  const [, from, to] = /^(?:r?u ?)?(\d+)u?(?: ?[-–] ?(?:r?u ?)?(\d+)u?)?$/i.exec(unit.trim()) ?? [];
  const ends = [Number(from), to ? Number(to) : Number(from) + Math.max(1, parseInt(height, 10) || 1) - 1];
  const low = Math.min(...ends), high = Math.max(...ends);
  return high <= highestUnit ? { low, high } : null;
}

/**
 * @param {Row[]} rows
 * @returns {{slots: Slot[], loose: {row: Row, why: string}[]}} slots from the top down, and the machines without one
 */
export function layOutRack(rows) {
  const placed = [], loose = [];
  const byName = rows.map((row) => ({ row, key: natural(row.name) })).sort((a, b) => a.key < b.key ? -1 : 1);
  for (const { row } of byName) {
    const unit = row.label('unit'), at = units(unit, row.label('height'));
    if (at) placed.push({ row, ...at, lane: 0, lanes: 1 });
    else loose.push({ row, why: unit ? `invalid unit ${unit}` : 'no unit' });
  }
  /** @type {Slot[]} */ const slots = [];
  /** The slots that overlap, directly or through others. @type {Slot[]} */ let run = [];
  for (const slot of placed.sort((a, b) => b.high - a.high)) {
    const taken = run.filter((s) => s.low <= slot.high).map((s) => s.lane);
    if (!taken.length) run = [];
    while (taken.includes(slot.lane)) slot.lane++;
    if (slot.lane === mostLanes) {
      loose.push({ row: slot.row, why: `unit ${slot.high} is full` });
      continue;
    }
    const lanes = Math.max(slot.lane + 1, run[0]?.lanes ?? 1);
    run.push(slot);
    for (const s of run) s.lanes = lanes;
    slots.push(slot);
  }
  return { slots, loose };
}

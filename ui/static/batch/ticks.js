// @ts-check
// Which rows of a review are ticked. A tick is given for what the row showed, so it does not
// outlive a change that the reader did not make. No DOM, so that Node tests it.

import { mayHoldData } from '../review/contents.js';
import { shownPower } from '../review/start.js';

/** @import * as API from '../types.js' */

/** @typedef {{row: API.ReviewRow, ticked: boolean, declined?: boolean, changed?: boolean}} Line */

/** A machine that has yet to netboot can join without a plan, and is approved later. @param {API.ReviewRow} row */
export const canTick = (row) => Boolean(row.plan_hash || row.restart);

/** A running machine whose disks are unknown may have as much to lose as one with data. @param {API.ReviewRow} row */
const atRisk = (row) => row.has_data || erasesUnseen(row) || (!row.plan_hash && shutsDown(row));

/** @param {API.ReviewRow} row */
const erasesUnseen = (row) => [row.erase, ...row.used ?? [], ...row.emptied ?? []].some((disk) => disk && mayHoldData(row, disk));

/** @param {API.ReviewRow} row */
const shutsDown = (row) => row.start?.how === 'restart';

/** Its install is likely to go wrong, so only its own box ticks it. @param {API.ReviewRow} row */
export const hasConcern = (row) => concernsOf(row).length > 0;

/** @param {API.ReviewRow} row */
const concernsOf = (row) => [...row.concerns ?? [], ...row.will_fail ?? []];

/** @param {API.ReviewRow} row */
export const isSafe = (row) => canTick(row) && !atRisk(row) && !hasConcern(row);

/** The node sets these fields only for a reinstall. @param {API.ReviewRow} row */
const reinstalls = (row) => Boolean(row.old_system || row.other_data || row.only_old_os);

/** @param {API.ReviewRow} row */
const urgency = (row) => (row.has_data || hasConcern(row) ? 0 : row.plan_hash ? 2 : 1);

/** What a row says is lost. @param {API.ReviewRow} row */
const lost = (row) => JSON.stringify([row.erase, row.used, row.emptied]);

/** How many disks the approval of a row erases. @param {{plan_hash?: string, disks?: number}} row */
const diskCount = (row) => (row.plan_hash ? row.disks ?? 1 : 0);

export class Ticks {
  /** By machine id. Rows that need a look come first, and keep their order. @type {Map<string, Line>} */
  lines = new Map();

  /** @param {boolean} [isOneMachine] the user has chosen it already, and confirms the loss of data by serial number */
  constructor(isOneMachine) {
    this.preselects = isOneMachine ? (/** @type {API.ReviewRow} */ row) => canTick(row) && !hasConcern(row) : isSafe;
  }

  /**
   * Takes the node's newest answer.
   * @param {API.ReviewRow[]} rows
   * @param {boolean} asked whether it answers new settings of the reader's, as the first one does
   * @param {boolean} [ordered] whether the rows have their order already, as in a roll
   * @returns {boolean} whether any plan differs
   */
  take(rows, asked, ordered) {
    const here = new Set(rows.map((row) => row.machine_id));
    const gone = [...this.lines.values()].filter(({ row }) => !here.has(row.machine_id))
      .map(({ row: { machine_id, name } }) => ({ machine_id, name, hostname: '', has_data: false, problem: 'the machine is no longer waiting for this approval' }));
    // Next to new machines, an installed one may have been selected by mistake.
    const isReinstall = rows.every(reinstalls);
    let differs = false;
    for (const row of /** @type {API.ReviewRow[]} */ ([...rows, ...gone]).sort((a, b) => (ordered ? 0 : urgency(a) - urgency(b)))) {
      const old = this.lines.get(row.machine_id);
      const line = { ticked: false, ...old, row };
      this.lines.set(row.machine_id, line);
      const newShutdown = old && shutsDown(row) && !shutsDown(old.row);
      const newConcern = old && concernsOf(row).some((concern) => !concernsOf(old.row).includes(concern));
      const sameDisk = old && !newShutdown && !newConcern && canTick(old.row) === canTick(row) && atRisk(old.row) === atRisk(row)
        && old.row.only_old_os === row.only_old_os && lost(old.row) === lost(row);
      const sameTask = old && old.row.task_id === row.task_id && old.row.replaces === row.replaces;
      if (sameDisk && sameTask && old.row.plan_hash === row.plan_hash && old.row.settings_hash === row.settings_hash) continue;
      differs = true;
      // A selected machine has booted, and has nothing to lose. The count of disks still has to be typed again.
      const hasBooted = sameTask && !old.row.plan_hash && Boolean(row.plan_hash) && old.row.settings_hash === row.settings_hash;
      if (hasBooted && old.ticked && !shutsDown(row) && isSafe(row)) continue;
      // A row that had a problem showed no power state, so its shutdown is not news.
      if (!asked || (newShutdown && canTick(old.row))) Object.assign(line, { ticked: false, changed: true });
      else if (!sameDisk || (!line.ticked && hasConcern(old.row))) { // a fix may have ended the concern
        const isRoutine = isReinstall && Boolean(row.only_old_os) && canTick(row) && !hasConcern(row);
        line.ticked = (isRoutine || this.preselects(row)) && !line.declined && !line.changed;
      }
    }
    return differs;
  }

  /** @param {(row: API.ReviewRow) => boolean} which @param {boolean} ticked */
  set(which, ticked) {
    for (const line of this.lines.values()) {
      if (canTick(line.row) && which(line.row)) Object.assign(line, { ticked, declined: !ticked, changed: false });
    }
  }

  /** @param {(line: Line) => unknown} which */
  rows(which) { return [...this.lines.values()].filter(which).map((line) => line.row); }

  /** The ticked rows as the API takes them; confirm is the number of disks, shutdowns that of running machines. */
  approval() {
    const plans = this.rows((line) => line.ticked)
      .map(({ machine_id, hostname, plan_hash, settings_hash, has_data, start, erasure, used, disks, replaces }) => ({
        machine_id, hostname, plan_hash, power: shownPower(start), ...(settings_hash && { settings_hash }), ...((erasure || used) && { disks }), has_data: has_data || undefined,
        replaces: replaces ?? '',
      }));
    return {
      plans, confirm: plans.reduce((sum, plan) => sum + diskCount(plan), 0), shutdowns: plans.filter((plan) => plan.power === 'restart').length,
    };
  }
}

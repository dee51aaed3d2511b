// What a person is asked before machines are switched, for one machine and for a selection.

import { h } from '../lib/html.js';

/** @typedef {import('../list/row.js').Row} Row */

/** @param {string} name @param {string} label */
function checkbox(name, label) {
  const input = h('input', { type: 'checkbox', name });
  return { input, el: h('label.check', null, input, label) };
}

/** @param {'on'|'off'|'cycle'} action @param {string} which a name, or a number of machines @param {Row[]} rows */
export function powerQuestion(action, which, rows) {
  const hard = checkbox('hard', 'Cut power immediately (no graceful shutdown)');
  const netboot = checkbox('netboot', 'Boot from the network this time');
  netboot.input.checked = action === 'on' && rows.every((r) => r.phase === 'expected'); // so that they report
  const request = () => ({ hard: hard.input.checked, netboot: netboot.input.checked });
  if (action === 'on') {
    return { title: `Power on ${which}?`, button: 'Power on', mayCancelInstall: true, says: rows.length > 1 && 'Machines are powered on in sequence to avoid a power surge.', body: [netboot.el], request };
  }
  const button = action === 'off' ? 'Power off' : 'Reboot';
  return {
    title: `${button} ${which}?`, button, danger: true, mayCancelInstall: action === 'cycle', request,
    says: `All workloads on ${rows.length > 1 ? 'these machines' : 'this machine'} will stop. LPMOS requests a graceful shutdown and cuts power if the shutdown times out.`,
    body: [hard.el, action === 'cycle' && netboot.el],
  };
}

/** The choice to restart running systems so that they netboot. It is left out if none can be restarted. @param {Row[]} rows */
export function restartChoice(rows, ticked = false) {
  const { input, el } = checkbox('restart', rows.length > 1 ? 'Reboot machines that are running an OS' : 'Reboot the machine if it is running an OS');
  const possible = rows.some((r) => r.actions.includes('power_cycle') && r.machine?.power?.state !== 'off');
  input.checked = possible && ticked;
  return { el: possible && el, chosen: () => input.checked || undefined };
}

// @ts-check
// Says before the click how a machine gets to netboot, and how old the report is that its plan rests on.

/** @import * as API from '../types.js' */

export const checkedAgain = 'Nothing is erased unless the agent confirms that the disk still matches this review, '
  + 'so you may have to approve again.';

/**
 * Whether the click allows a restart. A machine that was shown as off may be running by now, and only an
 * approval to erase it covers that.
 * @param {API.Start|undefined} start
 */
export const allowsRestart = (start) => start?.how === 'restart' || start?.in_advance;

/** What a review has shown of the power, as the API takes it. @param {API.Start|undefined} start @returns {'none'|'power_on'|'restart'} */
export const shownPower = (start) => (start?.how === 'power_on' || start?.how === 'restart' ? start.how : 'none');

/** The same for one machine, whose shutdown the dialog's button confirms. @param {API.Start|undefined} start */
export const powerConsent = (start) => ({ power: shownPower(start), shutdowns: start?.how === 'restart' ? 1 : 0 });

/** Begins a button's label with what its click does to the power. @param {API.Start|undefined} start @param {string} label */
export function startLabel(start, label) {
  if (!start || start.how === 'by_hand') return label;
  return `${start.how === 'restart' ? 'Reboot' : 'Power on'}, ${label.charAt(0).toLowerCase()}${label.slice(1)}`;
}

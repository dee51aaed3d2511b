// A confirmation applies to what was shown. Every change that the dashboard requests names the log index that was on
// the screen when the user began it, and the node refuses a machine whose allocation has changed since.

let painted = 0, pinned = 0;

/** The index to send, or 0 before anything was shown. */
export const shownIndex = () => pinned;

/** @param {number} index of the state that is now on the screen; 0 while a snapshot is arriving */
export function notePainted(index) {
  painted = index || painted;
  pinned ||= painted;
}

/** Pins the index at each input, except within a menu or a dialog: these continue the action that opened them. */
export function pinOnInput() {
  const pin = () => {
    if (!document.querySelector('dialog[open], [role=menu]:popover-open')) pinned = painted;
  };
  for (const type of ['click', 'keydown', 'drop', 'hashchange']) addEventListener(type, pin, { capture: true });
}

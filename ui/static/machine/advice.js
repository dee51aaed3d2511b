// The node words its advice for the command line. Where the page can do the same, it puts a button in
// the command's place. No DOM, so that Node tests it.

/** Commands, and the action that does the same. Longer forms come first. @type {[RegExp, string][]} */
const commands = [
  [/lpmos machine bmc \S+ --create-account(?: --enable-ipmi)?/, 'create_bmc_account'],
  [/lpmos machine bmc \S+ --trust \S+/, 'trust'],
  [/lpmos machine bmc(?: [\w.-]*\w)?(?: ADDRESS| --user \S+| --ask-password| --password-file FILE)*/, 'bmc'],
  [/lpmos machine power \S+ on\b/, 'power_on'],
  [/lpmos machine power \S+ (?:restart|cycle)(?: --hard| --netboot)*/, 'power_cycle'],
  [/lpmos machine boot \S+ agent/, 'boot_agent'],
  [/lpmos task retry [\w-]+/, 'retry'],
];

/** @typedef {string|{command: string, action: string}} Piece */

/** Cuts advice into its words and its commands. @param {string} advice @returns {Piece[]} */
export function pieces(advice) {
  // The console is a tab of the page.
  const text = advice.replaceAll(' (lpmos machine console MACHINE)', '').replaceAll('(lpmos machine console MACHINE, ', '(');
  for (const [pattern, action] of commands) {
    const found = pattern.exec(text);
    if (!found) continue;
    const before = text.slice(0, found.index), after = text.slice(found.index + found[0].length);
    return [...pieces(before), { command: found[0], action }, ...pieces(after)];
  }
  return text ? [text] : [];
}

/**
 * @template Button
 * @param {string|undefined} advice
 * @param {(action: string) => Button|null} button null if the page cannot do that now, which leaves the command
 * @returns {(string|Button)[]}
 */
export function withButtons(advice, button) {
  /** @type {(string|Button)[]} */
  const parts = [];
  for (const piece of pieces(advice ?? '')) {
    const made = typeof piece === 'string' ? piece : button(piece.action) ?? piece.command;
    const last = parts.at(-1);
    if (typeof made !== 'string' && typeof last === 'string') parts[parts.length - 1] = last.replace(/\brun $/, 'choose ').replace(/\bRun $/, 'Choose ');
    parts.push(made);
  }
  return parts;
}

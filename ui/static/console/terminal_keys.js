// What keys send over a serial line. Linux, GRUB and iPXE expect a VT220; firmware expects the terminal
// type that is chosen in its setup.

const special = 'Home End Insert Delete PageUp PageDown F1 F2 F3 F4 F5 F6 F7 F8 F9 F10 F11 F12'.split(' ');

/** What follows ESC for each special key. @type {Record<string, string[]>} */
export const keyboards = {
  Linux: '[H [F [2~ [3~ [5~ [6~ OP OQ OR OS [15~ [17~ [18~ [19~ [20~ [21~ [23~ [24~'.split(' '),
  'VT100+': 'h k + - ? / 1 2 3 4 5 6 7 8 9 0 ! @'.split(' '),
  ANSI: '[H [F [L [X [I [G [M [N [O [P [Q [R [S [T [U [V ! @'.split(' '),
};

/** @type {Record<string, string>} */
const arrows = { ArrowUp: 'A', ArrowDown: 'B', ArrowRight: 'C', ArrowLeft: 'D' };

/**
 * The bytes of a key, or "" for text and for keys that stay with the browser.
 * @param {{key: string, ctrlKey?: boolean, altKey?: boolean, shiftKey?: boolean, metaKey?: boolean}} e
 * @param {string} keyboard @param {boolean} application whether the machine has asked for application cursor keys
 */
export function encodeKey({ key, ctrlKey, altKey, shiftKey, metaKey }, keyboard, application) {
  if (metaKey || ctrlKey && altKey) return ''; // Windows reports AltGr as Ctrl and Alt
  if (arrows[key]) return (application ? '\x1bO' : '\x1b[') + arrows[key];
  if (special.includes(key)) return `\x1b${keyboards[keyboard][special.indexOf(key)]}`;
  if (ctrlKey && /^[ @-_a-z]$/.test(key)) return String.fromCharCode(key.charCodeAt(0) & 0x1f);
  if (altKey && /^[a-z.]$/.test(key)) return `\x1b${key}`;
  return { Enter: '\r', Escape: '\x1b', Tab: shiftKey ? '' : '\t', Backspace: keyboard === 'Linux' ? '\x7f' : '\b' }[key] ?? '';
}

/** Typed or pasted text as keys. Control characters that nobody saw when copying are left out. @param {string} text */
export function encodeText(text) {
  return text.replace(/\r?\n/g, '\r').replace(/(?![\r\t])\p{Cc}/gu, '');
}

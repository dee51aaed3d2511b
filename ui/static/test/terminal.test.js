import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scrollback, Terminal, textOf } from '../console/terminal.js';
import { encodeKey, encodeText } from '../console/terminal_keys.js';
import { css } from '../console/terminal_style.js';

/** A screen of 6 by 4 after some output, in which ^ stands for ESC. */
function after(output) {
  const t = new Terminal(6, 4);
  t.write(output.replaceAll('^', '\x1b'));
  return t;
}
const four = 'aaa\r\nbbb\r\nccc\r\nddd';

for (const [about, output, screen, scrolled = ''] of [
  ['a full line wraps only when more follows', '123456\r\n1234567', '123456|123456|7|'],
  ['the last cell does not scroll', '^[99;99Hx', '|||     x'],
  ['addresses may have leading zeros or be left out', '^[02;03Hx^[;2Hy^[Hz', 'zy|  x||'],
  ['relative moves', '^[2B^[3Cx^[A^[3Dy\b\bz\tt', '|zy   t|   x|'],
  ['lines scroll out at the top', `${four}\r\neee`, 'bbb|ccc|ddd|eee', 'aaa'],
  ['a cleared screen goes into the scrollback', 'error^[2J^[2J^[Hok', 'ok|||', 'error'],
  ['erase below', `${four}^[2;2H^[J`, 'aaa|b||'],
  ['erase above', `${four}^[2;2H^[1J`, '|  b|ccc|ddd'],
  ['erase in a line', `${four}^[1;2H^[K^[B^[1K^[B^[2K^[B^[X`, 'a|  b||d d'],
  ['a region scrolls alone', `${four}^[2;3r^[3Hx\n`, 'aaa|xcc||ddd'],
  ['and backwards', `${four}^[2;3r^[2H^M`, 'aaa||bbb|ddd'],
  ['origin mode', '^[2;3r^[?6hx^[9;1Hy', '|x|y|'],
  ['insert and delete lines', `${four}^[2H^[L^[H^[M`, '|bbb|ccc|'],
  ['insert and delete characters', 'abcdef\r^[2P^[@^[4hx', 'x cdef|||'],
  ['a saved cursor', 'a^7^[3;3Hb^8c', 'ac||  b|'],
  ['line drawing', '^(0lqk^(Bq^)0\x0ex\x0fx', '┌─┐q│x|||'],
  ['wide and combining characters', 'e\u0301日本語', 'e\u0301日本|語||'],
]) {
  test(about, () => {
    const t = after(output);
    assert.deepEqual([t.lines, t.scrolled].map((lines) => lines.map(textOf).join('|')), [screen, scrolled]);
  });
}

test('the screen grows for a large menu, and not for a search for the corner', () => {
  const t = new Terminal(80, 25, true);
  t.write('a\x1b[999;999H\x1b[25;81H');
  assert.equal(t.lines.length, 25);
  t.write('\x1b[31;100Hz');
  assert.deepEqual([textOf(t.lines[0]), t.lines[0].length, t.lines[30][99].text], ['a', 100, 'z']);
  t.write('\x1b[32H');
  assert.equal(t.lines.length, 50);
});

test('colours', () => {
  const cells = after('^[44m^[2J^[1;37ma^[0;7mb^[0;38;5;46;48;2;1;2;3mc^[0;34md').lines[0].map((c) => css(c.style));
  assert.deepEqual(cells.slice(0, 5).map((c) => `${c.color} on ${c.backgroundColor}`), [
    'rgb(255,255,255) on rgb(0,0,170)', 'rgb(0,0,0) on rgb(200,200,200)', 'rgb(0,255,0) on rgb(1,2,3)',
    'rgb(96,96,255) on rgb(0,0,0)', // lightened
    'rgb(200,200,200) on rgb(0,0,170)', // erased
  ]);
});

test('keys', () => {
  for (const [key, sends, keyboard = 'Linux', application = false] of [
    [{ key: 'ArrowUp' }, '\x1b[A'], [{ key: 'ArrowUp' }, '\x1bOA', 'Linux', true],
    [{ key: 'F12' }, '\x1b[24~'], [{ key: 'F12' }, '\x1b@', 'VT100+'], [{ key: 'F10' }, '\x1b[V', 'ANSI'],
    [{ key: 'Backspace' }, '\x7f'], [{ key: 'Backspace' }, '\b', 'VT100+'],
    [{ key: 'b', ctrlKey: true }, '\x02'], [{ key: 'b', altKey: true }, '\x1bb'], [{ key: 'Tab' }, '\t'],
    [{ key: 'Tab', shiftKey: true }, ''], [{ key: '@', ctrlKey: true, altKey: true }, ''], [{ key: 'c', metaKey: true }, ''], [{ key: 'a' }, ''],
  ]) assert.equal(encodeKey(key, keyboard, application), sends, JSON.stringify(key));
  assert.equal(encodeText('a\r\nb\n\x1b\x03ü\t'), 'a\rb\rü\t');
});

test('a tab in the background keeps a bounded scrollback', () => {
  assert.ok(after('\n'.repeat(3 * scrollback)).scrolled.length <= 2 * scrollback);
});

test('random output keeps the screen in shape', () => {
  let seed = 1;
  const pick = (from) => from[(seed = seed * 48271 % 2147483647) % from.length];
  const number = () => pick(['', 0, 1, 2, 3, 4, 5, 7, 38, 48, 255, '9'.repeat(400)]);
  const t = new Terminal(6, 4);
  for (let i = 0; i < 10000; i++) {
    const output = pick([
      `\x1b[${number()};${number()};${number()}${pick('@ABCDEFGHJKLMPSTXdfmrsuz')}`, `\x1b[${pick(['?6', '4'])}${pick('hl')}`,
      `\x1b${pick('78DEM[(')}`, pick('x日\u0301\ud800\b\t\n\r\x0e'),
    ]);
    t.write(output);
    assert.deepEqual(t.lines.map((line) => line.filter(Boolean).length), [6, 6, 6, 6], output);
    assert.match(css(t.lines[t.cursor.y][t.cursor.x].style).color, /^rgb\(\d+,\d+,\d+\)$/);
  }
});

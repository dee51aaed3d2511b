// Colours and attributes of a terminal's text (ECMA-48 SGR, with xterm's 256 and direct colours).

/** @typedef {number|number[]} Colour one of the 256, or red, green and blue */
/** @typedef {{ink: Colour, ground: Colour, bold: boolean, underline: boolean, inverse: boolean}} Style */

/** Grey on black in both themes: firmware chooses its colours for that. @type {Style} */
export const plain = { ink: 7, ground: 0, bold: false, underline: false, inverse: false };

/** @type {Record<number, Partial<Style>>} */
const attributes = {
  0: plain, 1: { bold: true }, 4: { underline: true }, 7: { inverse: true },
  22: { bold: false }, 24: { underline: false }, 27: { inverse: false }, 39: { ink: plain.ink }, 49: { ground: plain.ground },
};
for (let i = 0; i < 8; i++) {
  Object.assign(attributes, { [30 + i]: { ink: i }, [40 + i]: { ground: i }, [90 + i]: { ink: 8 + i }, [100 + i]: { ground: 8 + i } });
}

/** @param {Style} from @param {number[]} parameters @returns {Style} */
export function restyle(from, parameters) {
  const style = { ...from }, rest = [...parameters];
  const next = () => Math.min(rest.shift() ?? 0, 255);
  while (rest.length) {
    const p = next();
    if (p === 38 || p === 48) style[p === 38 ? 'ink' : 'ground'] = next() === 2 ? [next(), next(), next()] : next();
    else Object.assign(style, attributes[p]);
  }
  return style;
}

/** @param {Colour} c @returns {number[]} */
function rgb(c) {
  if (typeof c !== 'number') return c;
  if (c === 7) return [200, 200, 200];
  if (c < 16) return [1, 2, 4].map((bit) => (c & bit ? 170 : 0) + (c & 8 ? 85 : 0));
  if (c < 232) return [36, 6, 1].map((step) => Math.floor((c - 16) / step) % 6).map((level) => level && 55 + 40 * level);
  return Array(3).fill(8 + 10 * (c - 232));
}

/** The contrast ratio of WCAG 2. @param {number[][]} pair */
function contrast(...pair) {
  const light = pair.map((colour) => {
    const [r, g, b] = colour.map((v) => (v <= 10 ? v / 255 / 12.92 : ((v / 255 + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  });
  return Math.max(...light) / Math.min(...light);
}

/** A style as CSS properties. Text is lightened or darkened until it can be read. @param {Style} style */
export function css(style) {
  let ink = rgb(style.bold && typeof style.ink === 'number' && style.ink < 8 ? style.ink + 8 : style.ink), ground = rgb(style.ground);
  if (style.inverse) [ink, ground] = [ground, ink];
  const step = contrast([255, 255, 255], ground) > contrast([0, 0, 0], ground) ? 16 : -16;
  // White or black reaches 4.58 on any ground.
  while (contrast(ink, ground) < 4.55) ink = ink.map((v) => Math.max(0, Math.min(v + step, 255)));
  return { color: `rgb(${ink})`, backgroundColor: `rgb(${ground})`, textDecoration: style.underline ? 'underline' : '' };
}

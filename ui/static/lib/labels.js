// @ts-check
// Reads the labels that a user types on one line.

import { Refused } from '../client/api.js';

/** @param {string} text such as: rack=r7, owner="web team" @returns {Record<string, string>} */
export function parseLabels(text) {
  return Object.fromEntries((text.match(/(?:"[^"]*"|[^\s,])+/g) ?? [text]).map((word) => {
    const pair = /^([^="]+)=(?:"([^"]*)"|([^"]*))$/.exec(word);
    if (!pair) {
      const message = `Invalid label “${word}”. Use key=value, and quote values that contain spaces.`;
      throw new Refused(0, { detail: message, errors: [{ location: 'body.labels', message }] });
    }
    return [pair[1], pair[2] ?? pair[3]];
  }));
}

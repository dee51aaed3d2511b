// Keeps data current that also changes without a frame, such as the usage of a range.

import { follow } from '../client/follow.js';

/** @import * as API from '../types.js' */

const shortestPause = 5000;
const longestPause = 60_000;

/** @param {API.Frame} frame */
export const changesNetworks = (frame) => frame.type === 'audit' && Boolean(frame.audit?.kind?.startsWith('cluster.network_'));

/**
 * Like follow, and also loads periodically while the tab is visible. A slow response lengthens the pause, so that
 * an open dashboard costs a node with thousands of networks little.
 * @param {API.Store} store @param {(frame: API.Frame) => boolean} concerns @param {() => Promise<void>} load
 * @returns {{again: () => void, stop: () => void}}
 */
export function poll(store, concerns, load) {
  let due = Infinity;
  const follower = follow(store, concerns, async () => {
    const began = performance.now();
    due = Infinity;
    await load();
    const ended = performance.now();
    due = ended + Math.min(longestPause, Math.max(shortestPause, 30 * (ended - began)));
  });
  const timer = setInterval(() => {
    if (!document.hidden && performance.now() >= due) follower.again();
  }, 1000);
  return {
    again: () => follower.again(),
    stop() {
      clearInterval(timer);
      follower.stop();
    },
  };
}

// @ts-check
// Keeps something that the socket does not carry up to date, by fetching it again after frames.

/** @import * as API from '../types.js' */

const pause = 500;

/**
 * Calls load now, and again after frames that concern it or a lost connection. Calls never overlap,
 * and a slow one lengthens the pause, so a thousand frames cost the node a few requests.
 * @param {API.Store} store
 * @param {(frame: API.Frame) => boolean} concerns
 * @param {() => Promise<void>} load handles its own errors
 * @returns {{again: (delay?: number) => void, stop: () => void}}
 */
export function follow(store, concerns, load) {
  let timer = 0, took = 0, running = false, wanted = false, stopped = false;
  async function run() {
    const began = performance.now();
    wanted = false;
    running = true;
    await load();
    running = false;
    took = performance.now() - began;
    if (wanted) again(Math.max(pause, took));
  }
  function again(delay = 0) {
    wanted = true;
    clearTimeout(timer);
    if (!running && !stopped) timer = setTimeout(run, delay);
  }
  function onframe(/** @type {API.FrameEvent} */ { detail: frame }) {
    if (!wanted && (frame.type === 'snapshot' || frame.type === 'resumed' || concerns(frame))) again(Math.max(pause, took));
  }
  store.addEventListener('frame', onframe);
  again();
  return {
    again,
    stop() {
      stopped = true;
      clearTimeout(timer);
      store.removeEventListener('frame', onframe);
    },
  };
}

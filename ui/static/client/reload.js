// Keeps fetched data current. The socket says that something has changed; pages ask for the details.

/** @import * as API from '../types.js' */

/** The least time between two loads, in ms. */
const pause = 250;

/**
 * Loads now, after a reconnect, and after each frame that matters. Loads never overlap, so an old answer
 * cannot replace a newer one, and a steady stream of frames does not put them off.
 * @param {API.Store} store @param {(frame: API.Frame) => boolean} matters @param {() => Promise<void>} load handles its own errors
 */
export function reloadOn(store, matters, load) {
  const stopped = new AbortController();
  let wanted = false, running = false;
  async function reload() {
    wanted = true;
    if (running) return;
    running = true;
    while (wanted && !stopped.signal.aborted) {
      wanted = false;
      await load();
      await new Promise((done) => setTimeout(done, pause));
    }
    running = false;
  }
  store.addEventListener('frame', ({ detail: f }) => {
    if (f.type === 'snapshot' || f.type === 'resumed' || matters(f)) reload();
  }, { signal: stopped.signal });
  reload();
  return { reload, stop: () => stopped.abort() };
}

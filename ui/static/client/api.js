// @ts-check
// The only output: what people ask of the node. A response says accepted or
// refused; the screen changes when the event comes, as on every other screen.

import { shownIndex } from './feed.js';

/** A refusal in the node's words (RFC 9457). */
export class Refused extends Error {
  /** @param {number} status @param {any} problem */
  constructor(status, problem) {
    super(problem?.detail || problem?.title || `the node returned HTTP ${status}`);
    this.status = status;
    /** @type {string[]} What differs from what was approved. */
    this.changed = problem?.changed ?? [];
    /** @type {{location: string, message: string}[]} Which field is meant. */
    this.fields = problem?.errors ?? [];
    /** @type {any[]|undefined} Those of a host list that could not be read. */
    this.columns = problem?.columns;
    /** @type {string|undefined} Why that list was refused, without the advice for the command line. */
    this.reason = problem?.reason;
    this.problem = problem;
  }
}

const unreachable = 'Cannot reach the node. Try again when the connection status shows “live”.';
const checkFirst = 'Check the current state before you try again.';

/** Requests that change nothing, although they are not GETs, and those of signing in, which are safe to repeat. */
const harmless = /^\/(batches\/(plan|form)|firmware-comparisons|user-data\/(split|combine)|checks\/table|raid-readings|raid-changes\/plan|session|sso\/(start|finish))$|[?&]dry_run=true/;

/** @typedef {{status: number, data: any}} Answer */
/** @typedef {{lost: Promise<unknown>, response: Promise<any>}} SentChange the detail of the event change-sent */

/** The changes whose result is unknown, by their request. @type {Map<string, Promise<any>>} */
const unresolved = new Map();

/** @param {string} method @param {string} path @param {any} [body] sent as JSON, unless it is a Blob @param {AbortSignal} [signal] */
export async function call(method, path, body, signal) {
  const isChange = method !== 'GET' && !harmless.test(path) && !body?.dry_run;
  // The node finishes a request that has an ID, so one that the user can stop gets none.
  if (isChange && !signal) return change(method, path, body);
  const answer = await send(method, path, body, { signal });
  if (!answer) throw new Refused(0, { detail: isChange ? `The node did not respond, so the result is unknown. ${checkFirst}` : unreachable });
  return unpack(path, answer);
}

/**
 * Sends a change that the node accepts only if the object still has the version that was read.
 * @param {string|undefined} version undefined if the object must not exist
 * @param {string} method @param {string} path @param {any} body
 */
export function callIf(version, method, path, body) {
  return change(method, path, body, version ? { 'If-Match': `"${version}"` } : { 'If-None-Match': '*' });
}

/**
 * Sends a change once. If the response is lost, it waits for the node to tell what the response was.
 * @param {string} method @param {string} path @param {any} body @param {Record<string, string>} [precondition]
 */
function change(method, path, body, precondition) {
  const request = JSON.stringify([method, path, body instanceof Blob ? Math.random() : body]);
  const earlier = unresolved.get(request);
  if (earlier) return earlier;
  const requestID = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const sent = send(method, path, body, { requestID, precondition });
  /** @type {Promise<any>} */
  const response = sent.then(async (answer) => {
    if (answer) return unpack(path, answer);
    unresolved.set(request, response);
    return unpack(path, await findOut(requestID).finally(() => unresolved.delete(request)));
  });
  const lost = new Promise((resolve) => { sent.then((answer) => answer || resolve(true)); });
  dispatchEvent(new CustomEvent('change-sent', { detail: { lost, response } }));
  return response;
}

/** @param {string} requestID @returns {Promise<Answer>} */
async function findOut(requestID) {
  for (;;) {
    await new Promise((resolve) => { setTimeout(resolve, 1000); });
    const answer = await send('GET', `/requests/${requestID}`, undefined, { signal: AbortSignal.timeout(10000) }).catch(() => null);
    if (!answer || answer.status >= 500 || answer.data?.state === 'running') continue;
    if (answer.data?.state === 'done') return { status: answer.data.status, data: parse(answer.data.body) };
    const why = answer.status === 401 ? 'Your session has ended' : 'The request did not arrive, or the node no longer remembers it';
    return { status: answer.status === 401 ? 401 : 0, data: { detail: `The result is unknown. ${why}. ${checkFirst}` } };
  }
}

/**
 * Returns null if the node's response did not arrive.
 * @param {string} method @param {string} path @param {any} body
 * @param {{signal?: AbortSignal, requestID?: string, precondition?: Record<string, string>}} options
 * @returns {Promise<Answer|null>}
 */
async function send(method, path, body, { signal, requestID, precondition }) {
  const raw = body instanceof Blob;
  /** @type {Record<string, string>} */
  const headers = body === undefined ? {} : { 'Content-Type': raw ? 'application/octet-stream' : 'application/json' };
  if (method !== 'GET' && shownIndex()) headers['Lpmos-Shown'] = String(shownIndex());
  Object.assign(headers, precondition);
  if (requestID) headers['Lpmos-Request'] = requestID;
  try {
    const res = await fetch(`/api/v1${path}`, { method, signal, headers, body: body === undefined || raw ? body : JSON.stringify(body) });
    const data = parse(await res.text());
    const isFromProxy = res.status >= 502 && !data?.detail;
    const wasResent = res.status === 409 && res.headers.has('Location'); // by the browser, after it lost the first response
    return isFromProxy || wasResent ? null : { status: res.status, data };
  } catch (e) {
    if (signal?.aborted) throw e;
    return null;
  }
}

/** @param {string} text @returns {any} null if it is not JSON */
function parse(text) {
  try { return JSON.parse(text); } catch { return null; }
}

/** @param {string} path @param {Answer} answer */
function unpack(path, { status, data }) {
  if (status === 401 && !path.startsWith('/session') && path !== '/setup') dispatchEvent(new Event('signed-out'));
  if (status < 200 || status >= 300) throw new Refused(status, data);
  return data;
}

const id = encodeURIComponent;

export const api = {
  machine: (/** @type {string} */ m) => call('GET', `/machines/${id(m)}`),
  task: (/** @type {string} */ t) => call('GET', `/tasks/${id(t)}`),
  tasksOf: (/** @type {string} */ m) => call('GET', `/tasks?machine_id=${id(m)}&limit=20`),
  whoAmI: () => call('GET', '/session'),
  signIn: (/** @type {any} */ body) => call('POST', '/session', body),
  signOut: () => call('DELETE', '/session'),
  setUp: (/** @type {any} */ body) => call('POST', '/setup', body),
  changeOwnPassword: (/** @type {any} */ body) => call('POST', '/me/password', body),
  users: () => call('GET', '/users'),
  addUser: (/** @type {any} */ body) => call('POST', '/users', body),
  changeUser: (/** @type {string} */ u, /** @type {any} */ change) => call('PATCH', `/users/${id(u)}`, change),
  removeUser: (/** @type {string} */ u) => call('DELETE', `/users/${id(u)}`),
  tokens: () => call('GET', '/tokens?expired=true'),
  addToken: (/** @type {any} */ body) => call('POST', '/tokens', body),
  removeToken: (/** @type {string} */ t) => call('DELETE', `/tokens/${id(t)}`),
  network: () => call('GET', '/network'),
  bootEvents: (/** @type {string} */ mac) => call('GET', `/wire/${id(mac)}`),
  leases: () => call('GET', '/leases'),
  doctor: () => call('GET', '/doctor'),
  token: () => call('POST', '/cluster/tokens'),
  promote: (/** @type {string} */ n) => call('POST', `/cluster/nodes/${id(n)}/promote`),
  demote: (/** @type {string} */ n) => call('POST', `/cluster/nodes/${id(n)}/demote`),
  removeNode: (/** @type {string} */ n) => call('DELETE', `/cluster/nodes/${id(n)}`),
  transfer: (/** @type {string} */ to) => call('POST', '/cluster/transfer', { to }),
  decide: (/** @type {string} */ t, /** @type {any} */ decision) => call('PUT', `/tasks/${id(t)}/approve`, decision),
  cancel: (/** @type {string} */ t, /** @type {{writing: string[]}} */ shown) => call('POST', `/tasks/${id(t)}/cancel`, shown),
  retry: (/** @type {string} */ t) => call('POST', `/tasks/${id(t)}/retry?power=none`),
  remove: (/** @type {string} */ t) => call('DELETE', `/tasks/${id(t)}`),
  forget: (/** @type {string} */ m) => call('DELETE', `/machines/${id(m)}`),
  protect: (/** @type {string} */ m) => call('POST', `/machines/${id(m)}/protect`),
  unprotect: (/** @type {string} */ m) => call('POST', `/machines/${id(m)}/unprotect`),
  release: (/** @type {string} */ m) => call('POST', `/machines/${id(m)}/release`),
  releaseTask: (/** @type {string} */ t) => call('POST', `/tasks/${id(t)}/release`),
  profiles: () => call('GET', '/profiles'),
  bootOffer: (/** @type {string} */ m, /** @type {string} */ profile) => call('GET', `/machines/${id(m)}/boot?${new URLSearchParams({ profile })}`),
  boot: (/** @type {string} */ m, /** @type {any} */ request) => call('POST', `/machines/${id(m)}/boot`, request),
  setEveryBoot: (/** @type {string} */ m, /** @type {any} */ request) => call('PUT', `/machines/${id(m)}/every-boot`, request),
  endEveryBoot: (/** @type {string} */ m) => call('DELETE', `/machines/${id(m)}/every-boot`),
  cancelBoot: (/** @type {string} */ m) => call('DELETE', `/machines/${id(m)}/boot`),
  settle: (/** @type {string} */ m, /** @type {boolean} */ accept) => call('POST', `/machines/${id(m)}/settle`, { accept }),
  putMachine: (/** @type {string} */ m, /** @type {any} */ record) => call('PUT', `/machines/${id(m)}`, record),
  actOnMachines: (/** @type {any} */ body) => call('POST', '/machines/actions', body),
  importHosts: (/** @type {Blob} */ file, /** @type {any} */ query) => call('POST', `/machines/import?${new URLSearchParams(query)}`, file),
  power: (/** @type {string} */ m, /** @type {any} */ request) => call('POST', `/machines/${id(m)}/power`, request),
  bmc: (/** @type {string} */ m) => call('GET', `/machines/${id(m)}/bmc`),
  putBMC: (/** @type {string} */ m, /** @type {any} */ change) => call('PUT', `/machines/${id(m)}/bmc`, change),
  removeBMC: (/** @type {string} */ m) => call('DELETE', `/machines/${id(m)}/bmc`),
  bmcNetworks: () => call('GET', '/bmc-networks'),
  putBMCNetwork: (/** @type {string|undefined} */ version, /** @type {any} */ change) => callIf(version, 'PUT', '/bmc-networks', change),
  removeBMCNetwork: (/** @type {string} */ network) => call('DELETE', `/bmc-networks?network=${id(network)}`),
  presets: () => call('GET', '/presets'),
  /** Replaces the version that the preset names, or adds a preset that has none. */
  putPreset: (/** @type {any} */ { version, ...preset }) => callIf(version, 'PUT', `/presets/${id(preset.name)}`, preset),
  removePreset: (/** @type {string} */ name) => call('DELETE', `/presets/${id(name)}`),
  installForm: (/** @type {any} */ request) => call('POST', '/batches/form', request),
  planBatch: (/** @type {any} */ request) => call('POST', '/batches/plan', request),
  createBatch: (/** @type {any} */ body) => call('POST', '/batches', body),
  batch: (/** @type {string} */ b) => call('GET', `/batches/${id(b)}`),
  reviewBatch: (/** @type {string} */ b) => call('GET', `/batches/${id(b)}/review`),
  approveBatch: (/** @type {string} */ b, /** @type {any} */ approval) => call('POST', `/batches/${id(b)}/approve`, approval),
  rejectBatch: (/** @type {string} */ b) => call('POST', `/batches/${id(b)}/reject`),
  cancelBatch: (/** @type {string} */ b, /** @type {{writing: string[]}} */ shown) => call('POST', `/batches/${id(b)}/cancel`, shown),
  policy: () => call('GET', '/policy'),
  fetchImage: (/** @type {any} */ body, /** @type {AbortSignal} */ signal) => call('POST', '/images', body, signal),
  imageFits: (/** @type {string} */ name, /** @type {string} */ select) => call('GET', `/images/${id(name)}/fits?${new URLSearchParams({ select })}`),
  removeImage: (/** @type {string} */ name) => call('DELETE', `/images/${id(name)}`),

  /**
   * Uploads a local image. fetch() does not report how far
   * an upload is, XMLHttpRequest does.
   * @param {File} file @param {Record<string, any>} query @param {(share: number) => void} onshare
   * @param {AbortSignal} signal
   */
  upload(file, query, onshare, signal) {
    return new Promise((resolve, reject) => {
      const x = new XMLHttpRequest();
      x.open('POST', `/api/v1/images?${new URLSearchParams(query)}`);
      x.setRequestHeader('Content-Type', 'application/octet-stream');
      x.upload.onprogress = (e) => { if (e.lengthComputable) onshare(e.loaded / e.total); };
      x.onload = () => {
        const data = parse(x.responseText);
        if (x.status >= 200 && x.status < 300) resolve(data);
        else reject(new Refused(x.status, data));
      };
      let isSent = false;
      x.upload.onload = () => { isSent = true; };
      const unknown = 'The whole file was sent, but the result is unknown. Check the Images page before you upload it again.';
      x.onerror = () => reject(new Refused(0, { detail: isSent ? unknown : 'The upload was interrupted and nothing was saved. Upload the file again.' }));
      x.onabort = () => reject(new Refused(0, { detail: isSent ? unknown : 'The upload was canceled and nothing was saved.' }));
      signal.addEventListener('abort', () => x.abort());
      x.send(file);
    });
  },
};

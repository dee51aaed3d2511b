// @ts-check
// What the page hears and knows: one socket is the only input, and a store keeps
// machines and tasks as the node last sent them, joined into rows.
// No DOM, so that Node tests it. The node decides
// phases and actions; nothing here knows a rule of the fleet.

import { Row } from '../list/row.js';
import { when } from '../lib/text.js';

/**
 * Applies a frame that has only a phase, and drops what the node had derived from the previous phase.
 * @param {any} machine @param {{phase: string, phase_text?: string}} update
 */
function setPhase(machine, { phase, phase_text: text = machine.phase_text }) {
  if (phase !== machine.phase) {
    machine.problems &&= machine.problems.filter((/** @type {{kind: string}} */ p) => p.kind !== machine.phase);
    if (!machine.question) machine.state &&= phase;
  }
  machine.detail &&= machine.detail.replace(machine.phase_text, () => text);
  machine.phase = phase;
  machine.phase_text = text;
}

export class Store extends EventTarget {
  constructor(now = Date.now) {
    super();
    this.clock = now;
    /** @type {Map<string, Row>} */ this.rows = new Map();
    /** @type {Map<string, any>} */ this.machines = new Map();
    /** @type {Map<string, any>} */ this.tasks = new Map();
    /** @type {Map<string, any>} */ this.images = new Map();
    /** @type {Map<string, any>} */ this.batches = new Map();
    /** @type {any[]} */ this.nodes = [];
    /** How the cluster looks from the node, null without one. @type {any} */ this.cluster = null;
    /** @type {{problems?: import('../overview/problems.js').Group[]}} */
    this.stats = {};
    this.index = 0;
    this.offset = 0;
    this.heard = 0;
    this.known = false;
    /** How many machines of a snapshot have yet to arrive. */
    this.coming = 0;
    /** The ids that it has brought so far. @type {{machines: Set<string>, tasks: Set<string>}|null} */
    this.arrived = null;
    /** Bumped when the set, the order or the phases of rows may have changed. */
    this.shape = 0;
  }

  /** The node's time in ms: a laptop with a wrong clock shows no age of -3 s. */
  now() { return this.clock() + this.offset; }

  /** Takes one frame of the socket. @param {any} f */
  take(f) {
    const at = when(f.time);
    if (!Number.isNaN(at)) this.offset = at - this.clock();
    this.heard = this.clock();
    if (f.index > this.index) this.index = f.index;
    switch (f.type) {
      case 'hello': this.arrived = null; break;
      case 'snapshot_part': this.#part(f); break;
      case 'snapshot': this.#snapshot(f); break;
      case 'progress': this.#progress(f); break;
      case 'progress_batch': for (const item of f.items ?? []) this.#progress(item); break;
      case 'task_deleted': this.#deleteTask(f.task_id); break;
      case 'machine_deleted': this.#deleteMachine(f.machine_id); break;
      case 'image': if (f.image) this.images.set(f.image.name, f.image); break;
      case 'image_deleted': this.images.delete(f.name ?? f.image?.name); break;
      case 'batch': this.#putBatch(f.batch); break;
      case 'batch_deleted': this.batches.delete(f.id); break;
      case 'node': if (f.node?.id) this.nodes = [...this.nodes.filter((n) => n.id !== f.node.id), f.node]; break;
      case 'node_deleted': this.nodes = this.nodes.filter((n) => n.id !== f.id); break;
      case 'cluster': this.cluster = f.cluster ?? this.cluster; break;
      case 'stats': this.stats = f.stats ?? this.stats; break;
      case 'resumed': case 'sighting': case 'import': case 'audit': case 'pong': case 'error': break;
      default:
        if (f.task) this.#task(f.task, !f.machine);
        if (f.machine) this.#machine(f.machine);
    }
    this.dispatchEvent(new CustomEvent('frame', { detail: f }));
  }

  /** Rows are shown as they arrive. Those from before stay until the snapshot is complete. */
  #part(f) {
    this.arrived ??= { machines: new Set(), tasks: new Set() };
    this.index = 0; // half a snapshot is nothing to resume from
    this.coming = f.coming ?? 0;
    for (const t of f.tasks ?? []) {
      this.arrived.tasks.add(t.id);
      this.tasks.set(t.id, t);
    }
    for (const m of f.machines ?? []) {
      this.arrived.machines.add(m.id);
      this.#machine(m);
    }
    for (const t of f.tasks ?? []) if (!t.machine_id) this.#lone(t);
    return this.arrived;
  }

  #snapshot(f) {
    const { machines, tasks } = this.#part(f);
    this.arrived = null;
    for (const id of this.machines.keys()) if (!machines.has(id)) this.#deleteMachine(id);
    for (const t of this.tasks.values()) if (tasks.has(t.id)) this.#lone(t); else this.#deleteTask(t.id);
    this.index = f.index ?? 0;
    this.known = true;
    this.shape++;
    this.stats = f.stats ?? {};
    this.nodes = f.nodes ?? [];
    this.cluster = f.cluster ?? null;
    this.images = new Map(f.images?.map((i) => [i.name, i]));
    this.batches = new Map(f.batches?.map((b) => [b.id, b]));
  }

  /** A row's button depends on whether the user data of its batch has failed. @param {any} batch */
  #putBatch(batch) {
    const hadFailed = Boolean(this.batches.get(batch.id)?.failed_user_data);
    this.batches.set(batch.id, batch);
    if (hadFailed === Boolean(batch.failed_user_data)) return;
    for (const row of this.rows.values()) {
      if (row.task?.batch_id === batch.id) this.#put(row.key, row.machine, row.task);
    }
  }

  #put(key, machine, task) {
    const row = this.rows.get(key) ?? new Row(key, this);
    row.machine = machine;
    row.task = task;
    row.derive();
    this.rows.set(key, row);
    this.shape++;
  }

  /** A task whose machine has not been seen is a row of its own. The finished tasks of a forgotten machine are not. */
  #lone(t) {
    const key = `t/${t.id}`;
    const hasLeft = t.status === 'completed' || (t.machine_id && !t.actions?.includes('cancel'));
    if (hasLeft || this.machines.has(t.machine_id)) {
      if (this.rows.delete(key)) this.shape++;
    } else {
      this.#put(key, null, t);
    }
  }

  #machine(m) {
    this.machines.set(m.id, m);
    const t = this.tasks.get(m.task_id) ?? null;
    this.#put(`m/${m.id}`, m, t);
    if (t) this.#lone(t);
  }

  /** @param {any} t @param {boolean} alone the frame brought no machine with it */
  #task(t, alone) {
    this.tasks.set(t.id, t);
    this.#lone(t);
    const m = this.machines.get(t.machine_id);
    if (!m) return;
    const newest = !this.tasks.has(m.task_id) || m.task_id === t.id || this.tasks.get(m.task_id).created_at <= t.created_at;
    if (!newest) return;
    const next = { ...m, task_id: t.id };
    if (alone && !m.question) setPhase(Object.assign(next, { lost: false }), t);
    this.machines.set(m.id, next);
    this.#put(`m/${m.id}`, next, t);
  }

  /** Replaces one number in one row; its place changes only if the phase does. */
  #progress(p) {
    const t = this.tasks.get(p.task_id);
    if (!t) return;
    t.progress = p.progress ?? t.progress;
    if (p.phase) { t.phase = p.phase; t.phase_text = p.phase_text ?? t.phase_text; }
    const m = this.machines.get(t.machine_id);
    const row = this.rows.get(m ? `m/${m.id}` : `t/${t.id}`);
    if (!row || row.task !== t) return;
    // A lost machine is found when the node says so; an old figure does not find it.
    if (m && p.phase && !m.lost) setPhase(m, p);
    if (m && p.at) m.contact_at = p.at;
    row.version++;
    const phase = (m ?? t).phase;
    if (phase !== row.phase) this.#put(row.key, m ?? null, t);
  }

  #deleteTask(id) {
    const t = this.tasks.get(id);
    this.tasks.delete(id);
    if (this.rows.delete(`t/${id}`)) this.shape++;
    const row = t && this.rows.get(`m/${t.machine_id}`);
    if (row && row.task?.id === id) this.#put(row.key, row.machine, null);
  }

  #deleteMachine(id) {
    this.machines.delete(id);
    if (this.rows.delete(`m/${id}`)) this.shape++;
  }

  /** The row of a machine or task id. @param {string} id */
  find(id) { return this.rows.get(`m/${id}`) ?? this.rows.get(`t/${id}`) ?? null; }
}

/** Waits before the n-th new attempt, in ms: 0.5 s doubling to 15 s, half of it random. @param {number} n */
export function backoff(n, random = Math.random) {
  const top = Math.min(15000, 500 * 2 ** n);
  return top / 2 + random() * top / 2;
}

/** The close code of a session that has ended. */
const signedOut = 4401;

/**
 * Keeps one socket to the node open. It comes back by itself after the wait that
 * backoff names, at once when the browser is online or looked at again, and asks
 * for what it missed. Fires "link" with its state: connecting, catching, live,
 * reconnecting or offline.
 */
export class Socket extends EventTarget {
  /**
   * @param {Store} store takes every frame
   * @param {{open: (path: string) => WebSocket, later?: typeof setTimeout, online?: () => boolean, random?: () => number}} env
   */
  constructor(store, env) {
    super();
    this.store = store;
    this.env = { later: (f, ms) => setTimeout(f, ms), online: () => true, random: Math.random, ...env };
    this.link = 'connecting';
    this.node = '';
    this.version = '';
    /** Who this page is signed in as, once the node has said. @type {any} */ this.who = null;
    this.attempt = 0;
    /** When the next attempt is due, by the store's own clock. */
    this.due = 0;
    /** @type {string[]} */ this.visible = [];
    /** @type {WebSocket|null} */ this.ws = null;
    /** @type {any} */ this.timer = 0;
  }

  /** Opens the socket now, whatever was planned. */
  connect() {
    clearTimeout(this.timer);
    if (this.ws) return;
    const since = this.store.known ? this.store.index : 0;
    this.greeted = false;
    const ws = this.ws = this.env.open(`/ws?view=list${since ? `&since=${since}` : ''}`);
    this.#set(this.store.known ? 'reconnecting' : 'connecting');
    ws.onmessage = (e) => { if (this.ws === ws) this.#frame(JSON.parse(e.data)); };
    ws.onclose = (e) => {
      // The node ends the sockets of a session that has ended; one that it does not
      // even open may be for the same reason, which a browser does not tell.
      const told = e?.code === signedOut;
      const doubt = told || this.ws === ws && !this.greeted;
      this.#lost(ws);
      if (doubt) this.dispatchEvent(new CustomEvent('doubt', { detail: told }));
    };
    ws.onerror = () => ws.close();
    this.#expect(ws);
  }

  /** Gives up a connection that is silent for 10 s before it is live. */
  #expect(ws) {
    clearTimeout(this.timer);
    this.timer = this.env.later(() => { if (this.ws === ws && !this.live) { ws.close(); this.#lost(ws); } }, 10000);
  }

  get live() { return this.link === 'live'; }

  /** Gives up: the page is about to show the sign-in form. */
  stop() {
    clearTimeout(this.timer);
    const ws = this.ws;
    this.ws = null;
    this.connect = () => {};
    ws?.close();
  }

  /** The browser woke up: try at once, or find out whether the socket is still alive. */
  nudge() {
    const ws = this.ws;
    if (!ws) {
      this.attempt = 0;
      this.connect();
      return;
    }
    if (!this.live) return;
    const heard = this.store.heard;
    this.#send({ type: 'ping' });
    this.env.later(() => { if (this.ws === ws && this.store.heard === heard) { ws.close(); this.#lost(ws); } }, 5000);
  }

  /** A node sends the cluster's state every few seconds. If nothing comes, ping it. */
  listen() { if (this.live && this.store.clock() - this.store.heard > 10000) this.nudge(); }

  /** Tells the node which machines are on the screen. @param {string[]} ids */
  show(ids) {
    if (ids.length === this.visible.length && ids.every((id, i) => id === this.visible[i])) return;
    this.visible = ids;
    this.#send({ type: 'subscribe', rows: ids });
  }

  #send(m) { if (this.live) this.ws?.send(JSON.stringify(m)); }

  #frame(f) {
    if (f.type === 'hello') {
      this.greeted = true;
      this.who = f.who ?? null;
      this.node = f.node ?? '';
      this.version = f.version ?? '';
      this.#set('catching');
    }
    this.store.take(f);
    if (f.type === 'snapshot' || f.type === 'resumed') {
      clearTimeout(this.timer);
      this.attempt = 0;
      this.#set('live');
      this.#send({ type: 'subscribe', rows: this.visible });
    } else if (!this.live && this.ws) {
      this.#expect(this.ws);
    }
  }

  #lost(ws) {
    if (this.ws !== ws) return;
    this.ws = null;
    clearTimeout(this.timer);
    const wait = backoff(this.attempt++, this.env.random);
    this.due = this.store.clock() + wait;
    this.#set(this.env.online() ? 'reconnecting' : 'offline');
    this.timer = this.env.later(() => this.connect(), wait);
  }

  #set(link) {
    this.link = link;
    this.dispatchEvent(new Event('link'));
  }
}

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

// Says what is wrong with a reverse proxy, where the page would only stay offline.

import { h } from '../lib/html.js';
import { frame, reason } from './signin_parts.js';

/** A node that restarts may miss a socket or two while it answers requests. */
const socketsMissedByChance = 2;
let missed = 0;

/** For a page that has never had a socket. @returns {Promise<string>} the reason, or "" if none is known */
export async function whyOffline() {
  const answer = await fetch('/ws/why', { method: 'POST' }).catch(() => null);
  if (answer?.status === 403) return answer.json().then((problem) => reason(problem.detail), () => '');
  if (answer?.status !== 204) return '';
  missed++;
  return missed > socketsMissedByChance ? 'The node is reachable, but the WebSocket connection failed. A reverse proxy must use HTTP/1.1 and forward the Upgrade and Connection headers. Without a proxy, too many dashboards may be open.' : '';
}

export function refusePath() {
  frame('LPMOS requires a dedicated hostname', h('p.note.bad', null,
    `The dashboard cannot be served under a subpath such as ${location.pathname}. Configure the proxy to serve it at the root of a hostname, and set public_url to that URL.`));
}

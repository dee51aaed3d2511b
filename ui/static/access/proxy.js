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
  return missed > socketsMissedByChance ? 'The node answers, but no WebSocket opens. A reverse proxy has to use HTTP/1.1, and pass on the headers Upgrade and Connection. Without a proxy, too many dashboards may be open.' : '';
}

export function refusePath() {
  frame('LPMOS needs a host name of its own', h('p.note.bad', null,
    `The dashboard cannot be served below a path such as ${location.pathname}. Have the proxy serve it at the root of a host name, and set public_url to that.`));
}

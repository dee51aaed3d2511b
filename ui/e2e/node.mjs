// Starts and controls nodes in memory. They are served by the Go test that runs this
// script; ../browser_test.go has the commands.
const starter = process.env.LPMOS_TEST_NODES;
if (!starter) throw new Error('run this through Go: go test -tags system ./ui -run DashboardInChromium[/NAME] [-script "FILE ARGUMENTS"]');

async function call(url, body, method = body && 'POST') {
  const res = await fetch(url, method && { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
  if (!res.ok) throw new Error(`${url}: ${res.status} ${await res.text()}`);
  return res.status === 204 ? null : res.json();
}

/** A machine that is in no rack until it reports. */
export const unknown = { machine: 4080, mac: '52:54:00:00:0f:f0', address: '10.77.40.180' };

/** Starts a node with machines m-1, m-2, …: all in one phase, or else in every phase by turns. With noImages it has nothing at all. */
export async function startNode({ machines, phase, noImages, unregistered }) {
  const url = await call(starter, { machines, phase, noImages, unregistered });
  const run = (command, args = {}) => call(`${url}test/${command}`, args);
  const api = (path, body, method) => call(`${url}api/v1/${path}`, body, method);
  return {
    url, run, api,
    /** Lets machines report ({contents}), progress ({percent}), download ({percent, details}), finish, fail, come `up` or go `unseen`. */
    step: (step, ids, args = {}) => run('step', { step, ids, ...args }),
    async taskOf(id) { return api(`tasks/${(await api(`machines/${id}`)).task_id}`); },
    async changeMembers(change) {
      const status = await run('status');
      change(status.members);
      await run('status', { status });
    },
    /** Stalls m-4 and the unknown machine. */
    async stallTwo() {
      await run('stall', unknown);
      await run('stall', { machine: 4 });
    },
  };
}

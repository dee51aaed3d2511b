// Prints what the dashboard's own code makes of a snapshot of the list view. See cmd/lpmos/script_facts_test.go.

import { readFileSync } from 'node:fs';
import { Store } from '../static/client/feed.js';
import { parse } from '../static/filter/filter.js';
import { problemGroups } from '../static/overview/problems.js';

const store = new Store();
store.take(JSON.parse(readFileSync(process.argv[2], 'utf8')));
const filter = parse('needs:attention');
for (const row of store.rows.values()) {
  if (!row.machine) continue;
  const needs = [row.group === 'needs', Boolean(filter.match(row.machine, row.task))];
  const status = row.status(store.now(), { role: 'admin' });
  console.log([row.name, row.state, row.mac, row.machine.summary.disk_count ?? 0, ...needs, status].join(' '));
}
for (const group of problemGroups(store, true)) {
  console.log(`${group.title} (${group.count}). ${group.lines[0].name}: ${group.lines[0].text}`);
}

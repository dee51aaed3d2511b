// What a node in memory cannot produce: dropped DHCP requests, and thousands of networks.

const seen = { count: 4, first: '2026-03-14T12:00:00Z', last: '2026-03-14T12:01:00Z', mac: '52:54:00:09:00:01' };

export const unknownRelay = {
  ...seen, kind: 'unknown-relay', problem: true, interface: 'br0', interface_network: '10.77.0.0/24',
  relay: '10.9.0.1', suggested_network: '10.9.0.0/24', suggested_router: '10.9.0.1',
  text: 'relay 10.9.0.1 forwards requests to br0 from a network that is not served, probably 10.9.0.0/24',
  fix: 'lpmos network add 10.9.0.0/24 --range FIRST-LAST --router 10.9.0.1',
};

export const unlistedRelay = {
  ...seen, kind: 'relay-not-listed', problem: true, network: '10.9.0.0/24', relay: '10.9.0.2',
  suggested_relays: ['10.9.0.1', '10.9.0.2'], text: 'relay 10.9.0.2 is not allowed',
};

export const routineDrop = { ...seen, kind: 'malformed', problem: false, text: 'the packet is <b>malformed</b>' };

/** Changes the responses to a GET request. @param {(body: any) => any} change */
export function rewrite(page, path, change) {
  return page.route((url) => url.pathname === `/api/v1/${path}` && !url.search, async (route) => {
    try {
      const response = await route.fetch();
      await route.fulfill({ response, json: change(await response.json()) });
    } catch {
      // The page was closed while it was polling.
    }
  });
}

export const mockDrops = (page, dropped) => rewrite(page, 'network', (body) => ({ ...body, dropped }));

/** Adds relayed networks from 10.100.0.0/24 on. The last one is full. */
export function mockNetworks(page, count) {
  const relayed = (model, i) => {
    const prefix = `10.${100 + (i >> 8)}.${i & 255}`;
    const values = { range: `${prefix}.100-${prefix}.199`, router: `${prefix}.1` };
    const used = i === count - 1 ? 100 : (i * 37) % 80;
    return {
      ...model, network: `${prefix}.0/24`, relayed: true, usage: { size: 100, used, free: 100 - used },
      settings: model.settings.map((s) => ({ ...s, value: values[s.key] ?? s.value })),
    };
  };
  return rewrite(page, 'networks', ({ networks }) => ({
    networks: [...networks, ...Array.from({ length: count }, (_, i) => relayed(networks[0], i))],
  }));
}

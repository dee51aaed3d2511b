// The API's types for JSDoc: `@import * as API from '../types.js'`. Only the type checker reads this file.
// `make ui/e2e/node_modules/.installed` generates them from ui/api/openapi.json.

import type * as API from '../../build/clients/dashboard.js';
import type * as feed from './client/feed.js';
import type { Row } from './list/row.js';
import type { Page } from './machine/machine.js';
import type { App } from './main.js';

export type * from '../../build/clients/dashboard.js';

// These classes are in files that are not type-checked, so the API data that they hold is declared here.

export interface Store extends feed.Store {
  machines: Map<string, API.Machine>;
  tasks: Map<string, API.Task>;
  images: Map<string, API.Image>;
  batches: Map<string, API.Batch>;
  nodes: API.Node[];
  cluster: API.ClusterView | null;
  stats: Partial<API.Stats>;
  addEventListener(type: 'frame', listener: (event: FrameEvent) => void, options?: AddEventListenerOptions): void;
  addEventListener(type: string, listener: EventListenerOrEventListenerObject | null, options?: AddEventListenerOptions): void;
  removeEventListener(type: 'frame', listener: (event: FrameEvent) => void): void;
  removeEventListener(type: string, listener: EventListenerOrEventListenerObject | null): void;
}

export interface Socket extends feed.Socket {
  who: API.Who | null;
}

export interface MachinePage extends Page {
  app: App;
  readonly row: Row;
  full: API.Machine | null;
  task: API.Task | null;
  activity: API.Wire | null;
  earlier: API.Task[];
  bmc: API.MachineBMC | null;
}

/** What a Store sends to the listeners of "frame". */
export type FrameEvent = CustomEvent<API.Frame>;

/** A row of the list that is known to have a machine, and not only a task. */
export type MachineRow = Row & { machine: API.Machine };

// A request may omit the name, which is then in its path. A response always has it.
export type Preset = API.Preset & { name: string };
export type PresetList = { presets: Preset[] };
export type Expectation = API.Expectation & { name: string };
export type ExpectationList = { expectations: Expectation[] };

/** The faults during which the programs make their calls. */
import { stallUploads } from '../../../../client/connect/stall-uploads.js';
import { forgetConnections } from '../../../../harness/scenario/applications.js';
import { type Cluster, pass, scenario } from '../../../../harness/scenario/index.js';
import type { Application } from './application.js';

/** Each program runs twice in a situation, with separate keys. */
export const moments = ['early', 'late'] as const;

interface Stage extends Record<(typeof moments)[number], () => void> {
  readonly cluster: Cluster;
  readonly app: Application;
}

interface Situation {
  readonly nodes: number;
  play(stage: Stage): Promise<void>;
}

export const situations: Readonly<Record<string, Situation>> = {
  'frozen leader': {
    nodes: 3,
    async play({ cluster, early, late }) {
      // Elections take a random time. This one is held up, so that all calls fall within it.
      const [one, other] = cluster.followers;
      cluster.cut(one!, other!);
      cluster.leader.pause();
      early();
      await pass(2500);
      late();
      await pass(1100);
      cluster.heal();
      await cluster.ready();
    },
  },
  // This outage is shorter than the default timeout, and the next one is longer.
  'network outage': {
    nodes: 1,
    async play({ cluster, early, late }) {
      cluster.cutClients(cluster.leader);
      early();
      await pass(3000);
      late();
      await pass(5500);
      cluster.heal();
    },
  },
  'full outage': {
    nodes: 1,
    async play({ cluster: { leader }, early, late }) {
      leader.crash();
      early();
      await pass(3000);
      late();
      await pass(12_000);
      await leader.start();
    },
  },
  // The node's ends stay open, as they do behind a NAT.
  'forgotten connections': {
    nodes: 1,
    async play({ cluster, early, late }) {
      forgetConnections();
      early();
      await pass(5000);
      late();
      // Eventually, TCP gives up on any connection that is still in use.
      await pass(12_000);
      scenario().wires.reset('test', cluster.leader.region);
    },
  },
  'slow link': {
    nodes: 1,
    async play({ cluster, early, late }) {
      scenario().setDistance('test', cluster.leader.region, 40);
      scenario().wires.bytesPerMs = 50;
      early();
      await pass(3000);
      late();
    },
  },
  // The upload can resume and finish in time, but there is no time for a second attempt.
  'stalled upload': {
    nodes: 1,
    async play({ cluster, early, late }) {
      scenario().wires.bytesPerMs = 75;
      early();
      await pass(3000);
      await stallUploads(cluster.leader, 6000);
      late();
    },
  },
  shutdown: {
    nodes: 1,
    async play({ app, early, late }) {
      early();
      await app.closeTools();
      late();
    },
  },
  'closed client': {
    nodes: 1,
    async play({ app, early, late }) {
      early();
      await app.closeClients();
      late();
    },
  },
};

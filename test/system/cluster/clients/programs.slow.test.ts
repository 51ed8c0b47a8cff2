/**
 * Programs in Java, Rust, Go and Python, with the libraries that most people use there. They lose
 * nothing that was acknowledged while the leader is killed and changed, and while all nodes
 * restart.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Deployment, deploy, type Scheme } from '../../../harness/clients/deployment.js';
import { type ClientKind, Fleet } from '../../../harness/clients/fleet.js';
import { goKinds } from '../../../harness/clients/go-kinds.js';
import {
  django,
  type PackageKind,
  PackageLoad,
  redsync,
} from '../../../harness/clients/package-loads.js';
import {
  axum,
  springBoot,
  textsAt,
  type WebProgram,
} from '../../../harness/clients/web-programs.js';
import { waitFor } from '../../../harness/processes/clusters.js';
import {
  type Progress,
  throughElections,
  throughRestarts,
} from '../../../harness/processes/elections.js';

/** Runs a test with three nodes of its own. */
function withNodes(scheme: Scheme): () => Deployment {
  let dir: string;
  let deployment: Deployment;
  beforeAll(async () => {
    dir = mkdtempSync(path.join(tmpdir(), 'tgcache-programs-'));
    deployment = await deploy(scheme, dir);
  });
  afterAll(async () => {
    await deployment?.cluster.destroy();
    rmSync(dir, { recursive: true, force: true });
  });
  return () => deployment;
}

/** Lets the clients write during all changes, repeats `steps` meanwhile, and judges the clients. */
async function throughAllChanges(
  { cluster }: Deployment,
  kinds: readonly ClientKind[],
  steps: readonly (() => Promise<unknown>)[] = [],
): Promise<void> {
  const fleet = await Fleet.start(cluster, kinds);
  const done = steps.map(() => 0);
  let isRunning = true;
  const loops = steps.map(async (step, at) => {
    // A step may fail while a node is down; `progress` notices if it does not succeed again.
    const count = () => done[at]!++;
    while (isRunning) await step().then(count, () => sleep(20));
  });
  try {
    await fleet.through(async (writes) => {
      const progress: Progress = async (after) => {
        const before = [...done];
        await writes(after);
        const goOn = () => done.every((count, at) => count > before[at]! + 1) || null;
        await waitFor('all steps to succeed again', goOn, 120_000);
      };
      await throughElections(cluster, progress);
      await throughRestarts(cluster, progress);
    });
    isRunning = false;
    await Promise.all(loops);
    for (const kind of kinds) await fleet.judge(kind);
  } finally {
    isRunning = false;
    await fleet.close();
  }
}

/** Repeats the steps of a package during all changes, while `kinds` write. */
async function expectRightSteps(
  nodes: Deployment,
  kind: PackageKind,
  kinds: readonly ClientKind[],
): Promise<void> {
  const load = new PackageLoad(kind, nodes.addresses, nodes.env);
  try {
    await throughAllChanges(nodes, kinds, load.steps);
  } finally {
    load.close();
  }
  expect(load.wrong).toEqual([]);
}

/** The errors are those of the libraries, in many forms. */
const anyError = /^/;

describe.each(['redis', 'rediss'] as const)('with %s://', (scheme) => {
  describe('Spring Boot and Redisson', () => {
    const nodes = withNodes(scheme);
    let program: WebProgram;
    beforeAll(async () => {
      program = await springBoot(nodes());
    });
    afterAll(() => program?.stop());

    /** Changes a key again and again, and waits until the cache of the library has each value. */
    async function expectFresh(library: string): Promise<void> {
      const { cluster } = nodes();
      const leader = await cluster.leader();
      const read = () => program.ask('GET', `/cached/${library}/${library}`);
      for (let nth = 0; nth < 20; nth++) {
        const value = `${await cluster.command(leader, 'INCR', library)}`;
        await expect.poll(read).toBe(value);
        expect(await read()).toBe(value);
      }
    }

    it.each(['jedis', 'lettuce', 'redisson'])('invalidates the cache of %s', expectFresh);

    it('keeps all texts; RLock has one holder, and RRateLimiter keeps its limit', async () => {
      const tickets: string[] = [];
      const buy = async () => tickets.push(await program.ask('POST', '/ticket'));
      // Each limiter gets eight requests, and may permit five.
      const permits = new Map<number, number>();
      let requests = 0;
      const request = async () => {
        const limiter = Math.floor(requests++ / 8);
        const isPermitted = (await program.ask('POST', `/limited/${limiter}`)) === 'true';
        if (isPermitted) permits.set(limiter, (permits.get(limiter) ?? 0) + 1);
      };
      const places = ['template', 'session', 'cacheable', 'map', 'jedis'];
      const kinds = places.map((place) => textsAt(program, place, anyError));
      await throughAllChanges(nodes(), kinds, [buy, buy, request]);
      expect(new Set(tickets).size).toBe(tickets.length);
      expect(Math.max(...permits.values())).toBe(5);
    });

    it('invalidates the cache of jedis also after its node has restarted', () =>
      expectFresh('jedis'));

    it('lets an RRateLimiter permit as many requests as it should', async () => {
      const permitted: string[] = [];
      for (let nth = 0; nth < 10; nth++) permitted.push(await program.ask('POST', '/limited/five'));
      expect(permitted).toEqual([...Array(5).fill('true'), ...Array(5).fill('false')]);
    });
  });

  describe('a web service in Rust', () => {
    const nodes = withNodes(scheme);
    let program: WebProgram;
    afterAll(() => program?.stop());

    it('keeps the texts of tower-sessions on fred, and those of redis-rs', async () => {
      program = await axum(nodes());
      const kinds = ['session', 'redis-rs'].map((place) => textsAt(program, place, anyError));
      await throughAllChanges(nodes(), kinds);
    });
  });

  describe('clients for Go', () => {
    const nodes = withNodes(scheme);

    it('lose no acknowledged write, and redsync has one holder', () =>
      expectRightSteps(nodes(), redsync(), goKinds(nodes())));
  });

  describe("Django's cache", () => {
    const nodes = withNodes(scheme);

    it('returns what was stored last', () => expectRightSteps(nodes(), django, []));
  });
});

/** The page Nodes, while a node joins, leads and is removed, and leaders are killed and paused. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterNodes } from '../../../src/features/inspection/shapes/nodes.js';
import { finding } from '../../../src/group/findings.js';
import { closePages, startBrowser } from '../../harness/processes/browser.js';
import { defaultElections, waitFor } from '../../harness/processes/clusters.js';
import { type HttpCluster, startHttpCluster } from '../../harness/processes/http-cluster.js';
import {
  type ConsolePage,
  expectAccessible,
  findingRow,
  intercept,
  looks,
  openConsole,
  picture,
  stat,
} from './console.js';

describe('the page Nodes', () => {
  let nodes: HttpCluster;
  let browser: Browser;
  beforeAll(async () => {
    const set = [defaultElections, 'replica-reads=local', 'max-staleness-ms=600000'];
    [nodes, browser] = await Promise.all([startHttpCluster(set), startBrowser()]);
  });
  afterAll(async () => {
    await closePages();
    await nodes?.cluster.destroy();
  });

  const open = (id: string, options = {}) =>
    openConsole(browser, nodes.urlOf(id), 'nodes', options);
  const rowOf = (page: Page, id: string) =>
    page.getByRole('row').filter({ has: page.getByText(id, { exact: true }) });
  const leads = (page: Page) => page.locator('.strip-text b').filter({ hasText: /^Leader: / });

  /** Opens the page of the leader or of another node, and waits until it shows that leader. */
  const openWithLeader = (at: 'leader' | 'follower') =>
    waitFor('the leader on the page', async () => {
      const leader = await nodes.cluster.leader();
      const follower = nodes.cluster.ids.find((id) => id !== leader)!;
      const opened = await open(at === 'leader' ? leader : follower);
      await leads(opened.page).waitFor();
      if ((await leads(opened.page).textContent()) === `Leader: ${leader}`)
        return { leader, opened };
      // An election came first.
      await opened.close();
      return null;
    });

  async function end({ errors, close }: ConsolePage): Promise<void> {
    expect(errors).toEqual([]);
    await close();
  }

  it.each(looks)('shows the state of the nodes: $width, $theme', async ({ theme, width }) => {
    const opened = await open('n1', { theme, width });
    const { page } = opened;
    await stat(page, 'Failures tolerated', /^1$/).waitFor();
    await page.getByText('The cluster was created.').waitFor();
    await expect.poll(() => page.getByText(/^\d+% of a core/).count()).toBe(3);
    const disks = page.getByText(/^[\d.]+ [KMGT]iB of [\d.]+ [KMGT]iB free$/);
    await expect.poll(() => disks.count()).toBe(3);
    await picture(page, `nodes-${width}-${theme}`);
    await expectAccessible(page);
    if (width === 'wide') {
      await page.getByRole('button', { name: 'Transfer…' }).click();
      await picture(page, `nodes-hand-over-${theme}`);
      await expectAccessible(page);
    }
    await end(opened);
  });

  it('leaves space for the Replication column in windows of each width', async () => {
    const opened = await open('n1');
    const { page } = opened;
    const column = page.getByRole('columnheader', { name: 'Replication' });
    for (const width of [768, 992, 1024, 1216, 1280, 1366]) {
      await page.setViewportSize({ width, height: 900 });
      expect((await column.boundingBox())?.width, `at ${width}`).toBeGreaterThan(100);
    }
    await end(opened);
  });

  it('calls nothing healthy or unchanged while no node responds', async () => {
    const opened = await open('n1');
    const { page } = opened;
    await stat(page, 'Status', 'Healthy').waitFor();
    await page.context().setOffline(true);
    try {
      await page.getByRole('heading', { name: "Can't reach any node" }).waitFor();
      expect(await page.getByRole('alert').textContent()).toMatch('only at its own address');
      expect(await page.locator('.stats').textContent()).toBe('StatusUnknown');
      expect(await page.getByText('If a node fails now').count()).toBe(0);
      await page.getByRole('link', { name: 'Changes' }).click();
      await page.getByText('Disconnected.').waitFor();
      expect(await stat(page, 'Changes/s').textContent()).toBe('–');
      await page.getByRole('link', { name: 'Clients' }).click();
      await page.getByText("Couldn't load data.").waitFor();
    } finally {
      await page.context().setOffline(false);
    }
    await end(opened);
  });

  it('says when certificates expire', async () => {
    const opened = await open('n1');
    const { page } = opened;
    const cause = "One of n2's certificates expires in 5 days.";
    const expiresAtMs = Date.now() + 5.5 * 86_400_000;
    const certificate = { use: 'server', name: 'node', serial: '1', expiresAtMs, isDue: true };
    await intercept(page, '**/v1/cluster/nodes', async (route) => {
      const response = await route.fetch();
      const shape: ClusterNodes = await response.json();
      const rows = shape.nodes.map((node) =>
        node.id === 'n2' && node.says !== null
          ? { ...node, says: { ...node.says, certificates: [certificate] } }
          : node,
      );
      const findings = [finding('certificate', 'n2', cause)];
      const notices = [{ check: 'any', nodes: ['n1', 'n3'], cause: 'A trap.', remedy: 'Fix it.' }];
      await route.fulfill({ response, json: { ...shape, nodes: rows, findings, notices } });
    });
    await findingRow(page, 'n1, n3: A trap.').getByRole('cell', { name: 'Fix it.' }).waitFor();
    await findingRow(page, cause).getByText('Replace the certificate files.').waitFor();
    await page.getByText(/^valid until \d+ [A-Z][a-z]+ \d{4}, [\d:]+ \(n2\)$/).waitFor();
    await end(opened);
  });

  it('adds a node, promotes it, makes it the leader and removes it', async () => {
    const { cluster } = nodes;
    const [follower] = await cluster.followers();
    const opened = await open(follower!);
    const { page } = opened;
    const { peerAddress } = await cluster.place('n4', cluster.joining());
    await page.getByRole('button', { name: 'Add node' }).click();
    expect(await page.getByLabel('Node ID').inputValue()).toBe('n4');
    await page.getByLabel('Peer address').fill(peerAddress);
    await page.getByLabel('Keep as a learner').check();
    await page.getByText(`--peer-listen ${peerAddress}`).waitFor();
    await picture(page, 'nodes-add');
    await page.getByRole('button', { name: 'Add n4' }).click();
    await page.getByText('Done: add n4').waitFor();
    await rowOf(page, 'n4').getByRole('button', { name: 'Start command' }).click();
    await page.getByText('--id n4').waitFor();
    await page.getByRole('button', { name: 'Close' }).first().click();
    cluster.restart('n4');
    await rowOf(page, 'n4').getByRole('button', { name: 'Promote' }).click();
    await page.getByText('Done: promote n4').waitFor();
    const transfer = async () => {
      await page.getByRole('button', { name: 'Transfer…' }).click();
      await page.getByRole('radio', { name: 'n4' }).check();
      const answer = page.waitForResponse(/v1\/cluster\/leader$/);
      await page.getByRole('button', { name: 'Transfer to n4' }).click();
      return (await answer).status();
    };
    // A transfer fails if an election comes first.
    await expect.poll(transfer).toBe(204);
    await leads(page).filter({ hasText: 'n4' }).waitFor();
    await page.getByRole('heading', { name: 'n4 has led since' }).waitFor();
    await page
      .getByText(/no commands failed|Writes unavailable/)
      .first()
      .waitFor();
    await picture(page, 'nodes-four');
    await page.getByRole('button', { name: 'Remove n4' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Remove n4' }).click();
    await page.getByText('Done: remove n4').waitFor();
    await rowOf(page, 'n4').waitFor({ state: 'detached' });
    expect(await cluster.ending('n4')).toBe(1);
    expect(cluster.log('n4')).toContain('was removed from the cluster');
    await cluster.drop('n4');
    await end(opened);
  });

  it.each(['its own', "another node's"])(
    'continues when the leader is killed, at %s page',
    async (at) => {
      const { cluster } = nodes;
      const { leader, opened } = await openWithLeader(at === 'its own' ? 'leader' : 'follower');
      const { page } = opened;
      const since = performance.now();
      await cluster.kill(leader);
      await page.locator(`.peer.silent, .strip.none`).first().waitFor();
      console.log(`seen at ${at} page after ${Math.round(performance.now() - since)} ms`);
      await page.getByText(`${leader} did not respond for`).first().waitFor();
      await page.getByText('Writes unavailable').first().waitFor();
      await findingRow(page, `${leader} has been unreachable for`).waitFor();
      await picture(page, `nodes-leader-killed-${at === 'its own' ? 'own' : 'other'}`);
      cluster.restart(leader);
      await stat(page, 'Failures tolerated', /^1$/).waitFor();
      await end(opened);
    },
  );

  it('shows that a paused leader is unreachable', async () => {
    const { cluster } = nodes;
    const { leader, opened } = await openWithLeader('leader');
    const { page } = opened;
    const since = performance.now();
    cluster.pause(leader);
    await page.locator('.peer.silent').filter({ hasText: leader }).waitFor();
    console.log(`a pause is seen after ${Math.round(performance.now() - since)} ms`);
    await leads(page).filter({ hasNotText: leader }).waitFor();
    cluster.resume(leader);
    await stat(page, 'Failures tolerated', /^1$/).waitFor();
    await end(opened);
  });

  it('names missing nodes without a majority, and continues with them', async () => {
    const { cluster } = nodes;
    const leader = await cluster.leader();
    const [kept, ...others] = cluster.ids.filter((id) => id !== leader);
    const gone = [leader, ...others];
    const opened = await open(gone[0]!);
    const { page } = opened;
    await leads(page).waitFor();
    await Promise.all(gone.map((id) => cluster.kill(id)));
    // This node can't tell dead nodes from a network partition.
    await findingRow(page, `${kept} can't reach ${[...gone].sort().join(' and ')}`).waitFor();
    await stat(page, 'Status', 'Unknown').waitFor();
    await stat(page, 'Voters reachable', '1 of 3').waitFor();
    await stat(page, 'Serving READONLY clients', kept).waitFor();
    await page.getByRole('link', { name: 'Charts' }).click();
    await page.getByRole('heading', { name: `${kept} can't reach a leader` }).waitFor();
    await page.getByText('Partial data.').waitFor();
    await picture(page, 'leader-lost-wide');
    await expectAccessible(page);
    await page.setViewportSize({ width: 390, height: 844 });
    await picture(page, 'leader-lost-phone');
    // This page would go on asking the node, which may refuse pages of others after its restart.
    await end(opened);

    // After its own restart, the node does not know since when the others are down.
    await cluster.kill(kept!);
    cluster.restart(kept!);
    await waitFor('the restarted node', async () => (await fetch(nodes.urlOf(kept!))).text());
    const again = await open(kept!);
    const own = again.page;
    await rowOf(own, leader).getByText('last contact unknown').waitFor();
    await own
      .locator('.strip-text')
      .filter({ hasText: /Leader unreachable from .+ for at least/ })
      .waitFor();
    // A restarted node may lack the newest term, and does not know when its last one ended.
    expect.soft(await own.locator('.history h3').first().textContent()).toMatch(/ led from /);
    for (const id of gone) cluster.restart(id);
    await leads(own).waitFor();
    await stat(own, 'Status', 'Unknown').waitFor({ state: 'detached' });
    await end(again);
  });
});

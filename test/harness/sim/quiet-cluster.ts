/** Three simulated nodes without faults and clients. Tests add what they need. */
import { Connection } from './connection.js';
import { SimFailure } from './failure.js';
import { quietProfile } from './profile.js';
import type { Command, Reply } from './resp.js';
import type { SimNode } from './sim-node.js';
import { Simulation } from './simulation.js';

/** Resolves when there is a leader that serves clients. */
export async function quietCluster(profile = quietProfile(1)) {
  const simulation = new Simulation(profile, []);
  const { nodes, nemesis, scheduler, links, wires, history, pool } = simulation;
  for (const node of nodes) node.start();
  const reach = async (ms: number, reached: () => boolean) => {
    if (await simulation.waitFor(ms, reached)) return;
    throw new SimFailure('liveness', `not within ${ms} ms: ${reached}`);
  };
  await reach(10_000, () => nemesis.leader?.core?.readyToServe === true);
  await scheduler.run(scheduler.now + 1000);
  const leader = nemesis.leader!;
  const followers = nodes.filter((node) => node !== leader);
  const client = (node: SimNode) => {
    const connection = new Connection(wires, node);
    const replies: Reply[] = [];
    return {
      send: (...command: Command) => connection.ask(command, (reply) => replies.push(reply)),
      /** Lets time pass until all commands are answered, and returns the new replies. */
      replies: async () => {
        await reach(60_000, () => connection.isIdle);
        return replies.splice(0);
      },
    };
  };
  return { nodes, leader, followers, scheduler, reach, links, client, history, pool, wires };
}

/**
 * Measures peers alternately, in a new random order in each round, because the speed of a machine
 * varies over time.
 */
export async function takeTurns<Peer, Result>(
  peers: readonly Peer[],
  rounds: number,
  run: (peer: Peer) => Promise<Result>,
): Promise<Map<Peer, Result[]>> {
  const results = new Map<Peer, Result[]>(peers.map((peer) => [peer, []]));
  for (let round = 0; round < rounds; round++) {
    const order = [...peers].map((peer) => ({ peer, place: Math.random() }));
    order.sort((a, b) => a.place - b.place);
    for (const { peer } of order) results.get(peer)!.push(await run(peer));
  }
  return results;
}

/** Measures all peers at the same time, which suits loads that leave enough of the machine. */
export async function runAtOnce<Peer, Result>(
  peers: readonly Peer[],
  rounds: number,
  run: (peer: Peer) => Promise<Result>,
): Promise<Map<Peer, Result[]>> {
  const all: Result[][] = [];
  while (all.length < rounds) all.push(await Promise.all(peers.map(run)));
  return new Map(peers.map((peer, at) => [peer, all.map((results) => results[at]!)]));
}

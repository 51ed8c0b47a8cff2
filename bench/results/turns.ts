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

import { pass, type ScenarioNode, scenario } from '../../harness/scenario/index.js';

/** Holds back the input of the node's connections that have carried a lot, as packet loss does. */
export async function stallUploads({ port }: ScenarioNode, ms: number): Promise<void> {
  const stalled = [...scenario().wires.sockets].filter(
    ({ localPort, bytesRead }) => localPort === port && bytesRead > 40_000,
  );
  for (const socket of stalled) socket.pause();
  await pass(ms);
  for (const socket of stalled) socket.endpoint.enter(() => socket.resume());
}

/** A system under load, and how benchmarks query it. */

import net from 'node:net';
import { waitFor } from '../../../test/harness/processes/shared/wait-for.js';

export interface Peer {
  readonly name: string;
  /** Where the load goes, connection by connection. */
  readonly ports: readonly number[];
  /** Sent on each connection before the load, e.g. READONLY; answered with +OK. */
  readonly preamble?: string;
  readonly pids: () => readonly number[];
  stop(): Promise<void>;
}

/** Sends inline commands. Resolves with the replies once they have at least `lines` lines. */
export function ask(port: number, command: string, lines = 1, answerMs = 1000): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const socket = net.connect({ host: '127.0.0.1', port });
    socket.setTimeout(answerMs, () => socket.destroy(new Error('no answer')));
    socket.on('connect', () => socket.write(`${command}\r\n`));
    socket.on('error', reject);
    socket.on('data', (chunk) => {
      text += chunk.toString();
      if (text.split('\r\n').length <= lines) return;
      socket.destroy();
      resolve(text);
    });
  });
}

/** Polls every 20 ms without backing off, because benchmarks time some of these waits. */
export function until<T>(
  what: string,
  probe: () => Promise<T | null>,
  timeoutMs = 60_000,
): Promise<T> {
  return waitFor(what, probe, timeoutMs, 20);
}

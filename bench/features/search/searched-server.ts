/** A server of `npm run bench -- search`, and what is measured of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseInfo } from '../../../src/admin/client/info.js';
import { RespClient } from '../../../src/net/resp-client.js';
import type { Reply } from '../../../src/resp/reply.js';
import { encodeCommands, type Word } from '../../../src/resp/words.js';

export const searchOf = (query: readonly Word[]) => [
  'FT.SEARCH',
  'i',
  ...query,
  'DIALECT',
  '2',
  'TIMEOUT',
  '0',
];

export class SearchedServer {
  private readonly client: RespClient;

  constructor(
    port: number,
    private readonly remove: () => Promise<void>,
  ) {
    this.client = new RespClient({ host: '127.0.0.1', port });
  }

  /** Returns the reply to the last command. */
  async send(...commands: readonly (readonly Word[])[]): Promise<Reply> {
    const replies = await this.client.send(encodeCommands(commands), commands.length);
    for (const reply of replies) if (reply instanceof Error) throw reply;
    return replies.at(-1)!;
  }

  /** Returns the sum of these fields of INFO. */
  async info(section: string, ...names: string[]): Promise<number> {
    const fields = parseInfo(String(await this.send(['INFO', section])));
    return names.reduce((sum, name) => sum + Number(fields.get(name)), 0);
  }

  /** Returns the processor time of all threads of the server during the work. */
  async cpuMs(work: () => Promise<unknown>): Promise<number> {
    const read = () => this.info('cpu', 'used_cpu_sys', 'used_cpu_user');
    const before = await read();
    await work();
    return 1000 * ((await read()) - before);
  }

  async build(definition: string): Promise<void> {
    await this.send(`FT.CREATE i PREFIX 1 d: ${definition}`.split(' '));
    while (!String(await this.send(['FT.INFO', 'i'])).includes(',indexing,0,')) await sleep(100);
  }

  /** Returns the processor time for each query. */
  async queryMs(queries: readonly (readonly Word[])[]): Promise<number> {
    const ms = await this.cpuMs(async () => {
      for (const query of queries) await this.send(searchOf(query));
    });
    return ms / queries.length;
  }

  stop(): Promise<void> {
    this.client.close();
    return this.remove();
  }
}

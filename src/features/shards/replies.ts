/**
 * Sends the replies of shard commands, most of which must wait for the log or for another shard.
 */
import type { Client } from '../../server/clients/client.js';
import { jsonText } from '../../statemachine/api/links.js';
import { Answer } from '../../statemachine/api/shards.js';
import { expected } from './shard-log.js';

/** Replies with the result of `run`: OK, a string or JSON. A ShardError becomes an error reply. */
export async function replyLater(
  client: Client,
  run: () => Promise<string | boolean | object>,
): Promise<void> {
  try {
    const result = await run();
    if (result === Answer.ok) client.reply.ok();
    else client.reply.text(typeof result === 'string' ? result : jsonText(result));
  } catch (error) {
    client.reply.error(expected(error).message);
  }
}

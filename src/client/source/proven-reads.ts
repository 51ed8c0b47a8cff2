/**
 * Reads keys from the cluster only under a proof. A restored cluster may answer before the feed has
 * noticed it, so each answer must also show that its log contains the proof.
 */
import { TgcacheError } from '../errors.js';
import type { Answer, Reads } from '../near/reads.js';
import type { Agreement } from './agreement.js';
import { hasProof, onlyShard } from './records.js';

/** A read without a proof rejects with this error. The near cache turns it into a miss. */
export const unproven = new TgcacheError(
  'UNPROVEN',
  'the cache may be missing changes from its database',
);

export class ProvenReads {
  constructor(
    private readonly reads: Pick<Reads, 'read'>,
    private readonly agreement: Agreement,
  ) {}

  async read(keys: readonly string[]): Promise<Answer> {
    const { reads, agreement } = this;
    const proof = agreement.proof ?? (await agreement.expectedProof());
    if (proof === null) throw unproven;
    const only = proof.get(onlyShard);
    if (only !== undefined) {
      const answer = await reads.read([...keys, only.key]);
      if (!hasProof(answer.value(only.key), only.text)) throw unproven;
      return answer;
    }
    // With shards, the record is in another slot and needs a separate read. The proof was in the
    // log before the value was read, so check that it is still there afterwards.
    const answer = await reads.read(keys);
    const shards = new Set(keys.map((key) => String(answer.positionOf(key).shard)));
    const checks = Array.from(shards, async (shard) => {
      const shardProof = proof.get(shard);
      if (shardProof === undefined) return false;
      const later = await reads.read([shardProof.key]);
      return (
        later.positionOf(shardProof.key).shard === shard &&
        hasProof(later.value(shardProof.key), shardProof.text)
      );
    });
    if ((await Promise.all(checks)).includes(false)) throw unproven;
    return answer;
  }
}

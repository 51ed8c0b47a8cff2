/**
 * Mutual challenge-response authentication, which proves that both sides know the cluster secret
 * before either identifies itself. Each side sends a fresh nonce, and then an HMAC over both nonces
 * and its own role. So a proof can't be replayed, or reflected back to its sender. The secret
 * itself is never sent. Later messages aren't protected, which takes TLS.
 *
 * To allow rotating the secret, each side proves its first secret, but accepts any of its secrets.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';

export const nonceBytes = 32;
const proofBytes = 32;
type Part = 'dialer' | 'acceptor';

export class PeerProof {
  readonly #secrets: readonly string[];
  readonly #own: Part;
  readonly #nonce: Uint8Array;
  #theirs: Uint8Array | null = null;
  #provenSecret: string | null = null;

  constructor(
    secrets: readonly string[],
    dialed: boolean,
    nonce: Uint8Array = randomBytes(nonceBytes),
  ) {
    this.#secrets = secrets;
    this.#own = dialed ? 'dialer' : 'acceptor';
    this.#nonce = new Uint8Array(nonce);
  }

  /** Whether the other side has proved that it knows the secret. */
  get proven(): boolean {
    return this.#provenSecret !== null;
  }

  /** True if the other side proved one of our secrets, but not the first. */
  get isBySecondSecret(): boolean {
    return this.proven && this.#provenSecret !== this.#secrets[0];
  }

  /** The first message of the dialer. */
  get challenge(): Uint8Array {
    return this.#nonce;
  }

  /**
   * Returns the answer of the acceptor: its own nonce and its proof. Returns null if the challenge
   * is malformed.
   */
  answer(challenge: Uint8Array): readonly Uint8Array[] | null {
    if (challenge.length !== nonceBytes || this.#theirs !== null) return null;
    this.#theirs = new Uint8Array(challenge);
    return [this.#nonce, this.#proofOf('acceptor')];
  }

  /** Returns the proof of the dialer, or null if the acceptor does not know the secret. */
  conclude(answer: Uint8Array): Uint8Array | null {
    if (answer.length !== nonceBytes + proofBytes || this.#theirs !== null) return null;
    this.#theirs = new Uint8Array(answer.subarray(0, nonceBytes));
    return this.verify(answer.subarray(nonceBytes)) ? this.#proofOf('dialer') : null;
  }

  /** Returns false if the other side does not know the secret. */
  verify(proof: Uint8Array): boolean {
    if (this.#theirs === null || proof.length !== proofBytes) return false;
    const other = this.#own === 'dialer' ? 'acceptor' : 'dialer';
    const fits = (secret: string) => timingSafeEqual(this.#proofOf(other, secret), proof);
    this.#provenSecret = this.#secrets.find(fits) ?? null;
    return this.proven;
  }

  #proofOf(part: Part, secret = this.#secrets[0]!): Uint8Array {
    const [dialer, acceptor] =
      this.#own === 'dialer' ? [this.#nonce, this.#theirs!] : [this.#theirs!, this.#nonce];
    const hmac = createHmac('sha256', secret);
    return hmac.update(`tgcache peer ${part}\n`).update(dialer).update(acceptor).digest();
  }
}

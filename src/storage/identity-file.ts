/**
 * Stores the data directory's identity, and the node's term and vote. They are kept in a small file
 * outside LevelDB, because LevelDB opens as an empty database if its log is lost, and a node that
 * forgot its vote could vote twice. The file also records the directory's layout. Files from 0.4.0
 * and earlier lack that field.
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { TgError } from '../errors.js';
import type { NodeId, Term } from '../raft/types.js';
import { isLayout, type Layout } from './layout.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';

export interface Identity {
  readonly nodeId: NodeId;
  readonly clusterId: string | null;
  /** A random id that tells this directory from any other of the same node (requirement 8). */
  readonly incarnation: string;
  readonly term: Term;
  readonly votedFor: NodeId | null;
}

interface Stored {
  readonly identity: Identity;
  readonly layout: Layout;
}

export class IdentityFile {
  private isLayoutSaved = true;

  private constructor(
    private readonly file: string,
    private readonly fsync: boolean,
    private current: Stored,
  ) {}

  get identity(): Identity {
    return this.current.identity;
  }

  get layout(): Layout {
    return this.current.layout;
  }

  /** `layout` is used only if the file is new. */
  static async open(
    dir: string,
    nodeId: NodeId,
    fsync: boolean,
    layout: Layout,
  ): Promise<IdentityFile> {
    const file = path.join(dir, 'identity');
    const stored = await readStored(file);
    if (stored !== null && stored.identity.nodeId !== nodeId) {
      throw new TgError(
        'WRONG_DIRECTORY',
        `${dir} is the data directory of node ${stored.identity.nodeId}, not of ${nodeId}`,
      );
    }
    if (stored !== null) return new IdentityFile(file, fsync, stored);
    const incarnation = newIncarnation();
    const fresh = { nodeId, clusterId: null, incarnation, term: 0, votedFor: null };
    const made = new IdentityFile(file, fsync, { identity: fresh, layout });
    await made.save(fresh);
    return made;
  }

  /** Changes the layout in memory only, as the start may still be refused. See saveLayout(). */
  chooseLayout(layout: Layout): void {
    this.current = { ...this.current, layout };
    this.isLayoutSaved = false;
  }

  async saveLayout(): Promise<void> {
    if (!this.isLayoutSaved) await this.save(this.identity);
  }

  /** Resolves when the identity is durable. */
  async save(identity: Identity): Promise<void> {
    const { layout } = this;
    const { nodeId, clusterId, incarnation, term, votedFor } = identity;
    const fields = [nodeId, clusterId, incarnation, term, votedFor, layout];
    await writeSealedFile(this.file, fields, { sync: this.fsync });
    this.current = { identity, layout };
    this.isLayoutSaved = true;
  }
}

export function newIncarnation(): string {
  return randomBytes(12).toString('hex');
}

/** Returns the identity of the directory, or null if it has none. */
export async function readIdentity(dir: string): Promise<Identity | null> {
  return (await readStored(path.join(dir, 'identity')))?.identity ?? null;
}

/** Returns the layout of the directory, or null if it has no identity. */
export async function readLayout(dir: string): Promise<Layout | null> {
  return (await readStored(path.join(dir, 'identity')))?.layout ?? null;
}

async function readStored(file: string): Promise<Stored | null> {
  const fields = await readSealedFile(file);
  if (fields === null) return null;
  const [nodeId, clusterId, incarnation, term, votedFor, layout = 'files'] = fields;
  const sound =
    typeof nodeId === 'string' &&
    (clusterId === null || typeof clusterId === 'string') &&
    typeof incarnation === 'string' &&
    Number.isSafeInteger(term) &&
    (votedFor === null || typeof votedFor === 'string');
  if (!sound) throw new TgError('CORRUPT', `${file} is damaged`);
  if (!isLayout(layout)) throw new TgError('UNKNOWN_FORMAT', `${file} specifies layout ${layout}`);
  return { identity: { nodeId, clusterId, incarnation, term: term as Term, votedFor }, layout };
}

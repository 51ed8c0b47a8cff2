/**
 * The part of `SHARD-CHECK` that watches this node's commands, and counts those that would fail or
 * behave differently on a shard, such as commands whose keys are in different slots.
 */
import type { Origin } from '../../../group/origin.js';
import type { Args } from '../../../resp/args.js';
import { Client } from '../../../server/clients/client.js';
import { programOf } from '../../../server/map-readers.js';
import type { CommandObserver } from '../../../server/pushes/monitors.js';
import { conditionSpec, forEachQueued, isExec } from '../../../statemachine/api/commands.js';
import type { ScriptCall } from '../../../statemachine/api/scripts.js';
import {
  commonSlot,
  HASH_SLOTS,
  NO_SLOT,
  slotOf,
  slotOfKeys,
  slotRefusal,
} from '../../../statemachine/api/shards.js';
import { fullName, keyPositions, type SpecBase } from '../../../statemachine/api/specs.js';
import { shardLimits } from '../limits.js';
import { slotOfCommand } from '../router.js';
import { unsupported } from '../unsupported.js';
import type { Finding, FindingKind } from './findings.js';

/** A stand-in for a shard that serves every slot. Whatever it refuses can't run on any shard. */
const wholeShard = {
  slots: {
    shard: {
      // There is one byte per slot, and 0 means that the slot is served.
      uses: new Uint8Array(HASH_SLOTS),
      hasForeignKeys: false,
      isMoving: false,
      refusalFor: () => '',
    },
  },
} as unknown as Parameters<typeof slotRefusal>[0];

const forAllKeys: ReadonlySet<string> = new Set(
  'scan keys dbsize randomkey flushall flushdb'.split(' '),
);
/** An example shows at most this many keys or commands, and truncates keys to `keyBytesMax`. */
const examplePartsMax = 4;
const keyBytesMax = 80;

const nameOf = (spec: SpecBase) => fullName(spec).replace('|', ' ').toUpperCase();
/**
 * A negative slot means either that there are no keys (NO_SLOT), or that they span several slots.
 */
const isAcrossSlots = (slot: number) => slot < 0 && slot !== NO_SLOT;

function listed(parts: readonly string[], separator: string): string {
  const more = parts.length > examplePartsMax ? ['...'] : [];
  return [...parts.slice(0, examplePartsMax), ...more].join(separator);
}

function exampleOf(spec: SpecBase, args: Args): string {
  const positions = keyPositions(spec, args).slice(0, examplePartsMax + 1);
  const keys = positions.map((at) => args.text(at, keyBytesMax));
  return `${nameOf(spec)} ${listed(keys, ' ')}`.trim();
}

interface Used {
  readonly slot: number;
  readonly example: () => string;
}

export class Traffic implements CommandObserver {
  commands = 0;
  isCut = false;
  readonly findings = new Map<string, Finding>();
  /** This is reported as `NodeFindings.programs`. */
  readonly programs = new Map<string, number>();
  /** The slot of the keys that each client is watching with WATCH. */
  private readonly watches = new WeakMap<Client, Used>();

  accepted(client: Client, spec: SpecBase, args: Args): void {
    // Skip the console's commands, because the console knows how to query every shard.
    if (client.isOfConsole || spec.name === 'shard-check') return;
    this.commands++;
    if (isExec(spec)) this.transaction(client, args);
    else this.command(client, spec, args);
    if (spec.name === 'watch') this.watch(client, spec, args);
    else if (isExec(spec) || ['unwatch', 'discard', 'reset'].includes(fullName(spec))) {
      this.watches.delete(client);
    }
  }

  inScript(origin: Origin | null, script: ScriptCall, spec: SpecBase, args: Args): void {
    const slot = slotOfKeys(spec, args);
    const hasSlot = (key: string) => slotOf(Buffer.from(key, 'latin1'), 0, key.length) === slot;
    const isFine =
      slot === NO_SLOT ? slotRefusal(wholeShard, spec, args) === null : script.keys.some(hasSlot);
    const client = origin instanceof Client ? origin : null;
    if (isFine || client?.isOfConsole === true) return;
    this.note('script', script.name.slice(0, keyBytesMax), client, () => {
      const keys = script.keys
        .slice(0, examplePartsMax + 1)
        .map((key) => key.slice(0, keyBytesMax));
      const given = keys.length > 0 ? `KEYS ${listed(keys, ' ')}` : 'no KEYS';
      return `${exampleOf(spec, args)}, with ${given}`;
    });
  }

  /** Checks one command, and returns its slot. */
  private command(client: Client, spec: SpecBase, args: Args): number {
    const slot = slotOfCommand(spec, args);
    const example = () => exampleOf(spec, args);
    if (slot !== NO_SLOT) this.countProgram(client);
    const refusal = unsupported(spec, args) ?? slotRefusal(wholeShard, spec, args);
    if (isAcrossSlots(slot)) this.note('command', nameOf(spec), client, example);
    else if (refusal !== null) {
      this.note('refused', nameOf(spec), client, () => refusal.replace(/^ERR /, ''));
    } else if (spec.container === undefined && forAllKeys.has(spec.name)) {
      this.note('one-shard', nameOf(spec), client, () => '');
    }
    return slot;
  }

  private watch(client: Client, spec: SpecBase, args: Args): void {
    const before = this.watches.get(client);
    const slot = commonSlot(before?.slot ?? NO_SLOT, slotOfKeys(spec, args));
    if (slot === before?.slot) return;
    const text = [before?.example() ?? [], exampleOf(spec, args)].flat().join('; ');
    this.watches.set(client, { slot, example: () => text });
  }

  private transaction(client: Client, exec: Args): void {
    // Keep the first command for each slot, to show in the example why the transaction would fail.
    const bySlot = new Map<number, Used>();
    const add = (used: Used) => bySlot.has(used.slot) || bySlot.set(used.slot, used);
    for (const used of [this.watches.get(client) ?? []].flat()) add(used);
    forEachQueued(exec, (opcode, queued) => {
      if (opcode !== conditionSpec.opcode) return;
      const example = `EXEC ${queued.text(2).toUpperCase()} ${queued.text(1, keyBytesMax)}`;
      add({ slot: slotOfKeys(conditionSpec, queued), example: () => example });
    });
    for (const { spec, args } of client.session.queued ?? []) {
      add({ slot: this.command(client, spec, args), example: () => exampleOf(spec, args) });
    }
    bySlot.delete(NO_SLOT);
    if (!isAcrossSlots([...bySlot.keys()].reduce(commonSlot, NO_SLOT))) return;
    const causes = [...bySlot.values()].slice(0, examplePartsMax + 1).map((used) => used.example());
    const names = [...new Set(causes.map((text) => text.split(' ', 1)[0]!))];
    this.note('transaction', listed(names, ', '), client, () => listed(causes, '; '));
  }

  private countProgram(client: Client): void {
    // Only count clients that would have to switch to Redis Cluster mode. HTTP requests wouldn't,
    // because nodes forward them to the right shard, and neither would tgcache's own client, which
    // finds the shards by itself.
    if (client.goesToLeader) return;
    const program = programOf(client);
    const count = this.programs.get(program) ?? 0;
    if (count === 0 && this.programs.size >= shardLimits.checkProgramsMax) this.isCut = true;
    else this.programs.set(program, count + 1);
  }

  private note(kind: FindingKind, what: string, from: Client | null, example: () => string): void {
    const http = from?.session.endsWithLogin === true ? ' over HTTP' : '';
    const client = from === null ? '' : programOf(from) + http;
    const id = `${kind}\n${what}\n${client}`;
    const known = this.findings.get(id);
    if (known !== undefined) known.count++;
    else if (this.findings.size >= shardLimits.checkFindingsMax) this.isCut = true;
    else this.findings.set(id, { kind, what, client, count: 1, example: example() });
  }
}

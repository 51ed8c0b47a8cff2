/**
 * Implements MONITOR: clients receive every command that this node accepts from its own clients,
 * and the commands of scripts that it runs.
 */

import type { Origin } from '../../group/origin.js';
import type { Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { Push } from '../../resp/push.js';
import { Escapes } from '../../statemachine/api/bytes.js';
import { isExec } from '../../statemachine/api/commands.js';
import type { ScriptCall } from '../../statemachine/api/scripts.js';
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';
import { maySeeArguments } from '../acl/visible-arguments.js';
import type { Client } from '../clients/client.js';
import { monitorArguments, withoutArguments } from '../metrics/redacted-arguments.js';

/** Sees what MONITOR shows, and administrative commands too. It must not keep the arguments. */
export interface CommandObserver {
  /** At EXEC, the session still has the queued commands. */
  accepted(client: Client, spec: SpecBase, args: Args): void;
  /**
   * Called for each command that a script runs, but only on the node that the script was sent to.
   * `origin` is null if the script runs as a read, without going through the log.
   */
  inScript(origin: Origin | null, script: ScriptCall, spec: SpecBase, args: Args): void;
}

export class Monitors {
  /** True if a client has sent MONITOR, or there is an observer. */
  any = false;
  observer: CommandObserver | null = null;
  private readonly watching = new Set<Client>();

  constructor(private readonly clock: Clock) {}

  add(client: Client): void {
    client.session.monitors = true;
    this.watching.add(client);
    this.any = true;
  }

  forget(client: Client): void {
    client.session.monitors = false;
    this.watching.delete(client);
    this.observe(this.observer);
  }

  /** Null removes the observer. */
  observe(observer: CommandObserver | null): void {
    this.observer = observer;
    this.any = this.watching.size > 0 || observer !== null;
  }

  notify(from: Client, spec: SpecBase, args: Args): void {
    this.observer?.accepted(from, spec, args);
    if (this.watching.size > 0) this.showSent(from, spec, args);
  }

  private showSent(from: Client, spec: SpecBase, args: Args): void {
    const source = `${from.database} ${from.address}`;
    if (isExec(spec)) {
      for (const queued of from.session.queued ?? []) this.showSent(from, queued.spec, queued.args);
      return this.send(source, ['exec'], [...this.watching]);
    }
    this.show(source, spec, args);
  }

  /** Shows a command that a script runs. */
  notifyOfScript(database: number, spec: SpecBase, args: Args): void {
    if (this.watching.size > 0) this.show(`${database} lua`, spec, args);
  }

  /**
   * As in Redis, administrative commands are not shown, because they may contain secrets. Scripts
   * are shown although they have the flag skip_monitor, which in Redis only means that they are
   * shown before they run instead of after.
   */
  private show(source: string, spec: SpecBase, args: Args): void {
    const isSkipped = spec.flags.includes('skip_monitor') && spec.group !== 'scripting';
    if (spec.flags.includes('admin') || isSkipped) return;
    const texts = monitorArguments(spec, args);
    const [allowed, others]: [Client[], Client[]] = [[], []];
    for (const client of this.watching) {
      (maySeeArguments(client.user, spec, args) ? allowed : others).push(client);
    }
    this.send(source, texts, allowed);
    if (others.length > 0) this.send(source, withoutArguments(fullName(spec), texts), others);
  }

  private send(source: string, args: readonly string[], to: readonly Client[]): void {
    const now = this.clock.wallMs();
    const seconds = Math.floor(now / 1000);
    const micros = String(Math.floor((now % 1000) * 1000)).padStart(6, '0');
    const head = `+${seconds}.${micros} [${source}]`;
    const words = args.flatMap((arg) => [begin, escapes.escape(Buffer.from(arg, 'latin1')), end]);
    const bytes = Buffer.concat([Buffer.from(head, 'latin1'), ...words, lineEnd]);
    const line = new Push(bytes);
    for (const client of to) client.push(line);
  }
}

const begin = Buffer.from(' "');
const end = Buffer.from('"');
const lineEnd = Buffer.from('\r\n');
const named: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\u0007': '\\a',
  '\b': '\\b',
};
/** Escapes text like sdscatrepr in Redis. */
const escapes = new Escapes((byte) => {
  const char = String.fromCharCode(byte);
  const isPlain = char >= ' ' && char <= '~';
  return named[char] ?? (isPlain ? char : `\\x${byte.toString(16).padStart(2, '0')}`);
});

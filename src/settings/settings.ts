/**
 * Holds a node's current settings, and notifies other parts when they change. Values are stored in
 * CONFIG GET's format, with sizes in bytes. Every stored value has been validated by its schema.
 */
import { TgError } from '../errors.js';
import { mistakeIn } from './prefix-lists.js';
import type { SettingsAccess } from './settings-access.js';
import { type Relation, relations, type Setting, settingsTable } from './settings-table.js';

/** A value and its source, for error messages. */
export interface Given {
  readonly name: string;
  readonly value: string;
  /** A flag, `environment variable X` or `FILE:LINE`. */
  readonly from: string;
}

/** A message for the operator that is not an error. */
export interface Note {
  readonly level: 'info' | 'warn';
  readonly text: string;
}

type Parsed = { readonly ok: true; readonly value: string } | { readonly error: string };

const byName = new Map(settingsTable.map((setting) => [setting.name, setting]));

export function badConfig(from: string, what: string): TgError {
  return new TgError('BAD_CONFIG', `${from}: ${what}`);
}

export function isSecret(name: string): boolean {
  return byName.get(name)?.secret !== undefined;
}

function shown(name: string, value: string): string {
  return isSecret(name) ? '' : `, not '${value}'`;
}

export class Settings implements SettingsAccess {
  private readonly values = new Map<string, string>();
  /** The texts that requested() returns. */
  private readonly requests = new Map<string, string>();
  readonly configured: ReadonlyMap<string, string>;
  readonly mistakes = new Map<string, string>();
  private readonly setWhileRunning = new Set<string>();
  private readonly ceilings = new Map<string, number>();
  private readonly watchers = new Map<string, ((value: string) => void)[]>();
  private readonly checks: { readonly names: readonly string[]; run(): string | null }[] = [];
  /** Names that set() was called with since the last conflict(). */
  private readonly unchecked = new Set<string>();
  private readonly notes: Note[] = [];
  private note: (note: Note) => void = (note) => this.notes.push(note);

  /**
   * `given` is ordered by precedence, highest first. Overridden values are validated too. Throws
   * TgError BAD_CONFIG.
   */
  constructor(given: readonly Given[] = []) {
    for (const { name, default: byDefault } of settingsTable) this.values.set(name, byDefault);
    for (const { name, value, from } of [...given].reverse()) {
      const setting = byName.get(name);
      if (setting === undefined) throw badConfig(from, `unknown setting '${name}'`);
      const parsed = this.parse(setting, value);
      if ('error' in parsed) throw badConfig(from, `${name} ${parsed.error}${shown(name, value)}`);
      this.values.set(name, parsed.value);
      this.requests.set(name, value);
    }
    this.configured = new Map(given.map(({ name }) => [name, this.values.get(name)!]));
    this.checkRelations(given);
    const inForce = new Map([...given].reverse().map((each) => [each.name, each]));
    for (const { name, value, from } of inForce.values()) {
      this.remark(name, value, `${from}: `);
      const mistake = mistakeIn(name, value);
      if (mistake === null) continue;
      const text = `${from}: ${name} ${mistake}`;
      this.mistakes.set(name, text);
      this.note({ level: 'warn', text });
    }
  }

  /** Call it for a node without a cluster. Throws TgError BAD_CONFIG if there are mistakes. */
  refuseMistakes(): void {
    const [text] = this.mistakes.values();
    if (text !== undefined) throw new TgError('BAD_CONFIG', text);
  }

  /** Returns the current value. Throws TgError INVARIANT if there is no such setting. */
  get(name: string): string {
    const value = this.values.get(name);
    if (value === undefined) throw new TgError('INVARIANT', `no setting is named ${name}`);
    return value;
  }

  number(name: string): number {
    return Number(this.get(name));
  }

  list(): readonly string[] {
    return [...this.values.keys()];
  }

  redisValue(name: string): string | null {
    const isHidden = byName.get(name)?.secret === 'from-clients';
    return isHidden ? '' : (this.values.get(name) ?? null);
  }

  /**
   * Returns the non-default settings with secrets hidden: either this node's or the shared ones.
   */
  describe(scope: 'node' | 'shared' = 'node'): Readonly<Record<string, string>> {
    const changed = [...this.values].filter(
      ([name, value]) =>
        value !== byName.get(name)!.default && this.isClusterWide(name) === (scope === 'shared'),
    );
    const hide = (name: string, value: string) => (isSecret(name) ? '(hidden)' : value);
    return Object.fromEntries(changed.map(([name, value]) => [name, hide(name, value)]));
  }

  isClusterWide(name: string): boolean {
    return byName.get(name)?.clusterWide ?? false;
  }

  isMutable(name: string): boolean {
    return byName.get(name)?.live ?? false;
  }

  set(name: string, value: string): string | null {
    const setting = byName.get(name);
    if (setting === undefined) return 'no such setting';
    if (!setting.live) return "can't set immutable config";
    const parsed = this.parse(setting, value);
    if ('error' in parsed) return `argument ${parsed.error}`;
    const ceiling = this.ceilings.get(name);
    if (ceiling !== undefined && Number(parsed.value) > ceiling) {
      return `this process's limits allow at most ${ceiling}`;
    }
    const changed = parsed.value !== this.values.get(name);
    this.values.set(name, parsed.value);
    this.requests.set(name, value);
    this.unchecked.add(name);
    // The log keeps these. The password also has no place in a file that everyone may read.
    const isLogged = setting.clusterWide || name === 'requirepass';
    if (changed && !isLogged) this.setWhileRunning.add(name);
    if (changed) for (const run of this.watchers.get(name) ?? []) run(parsed.value);
    return null;
  }

  /**
   * Caps a setting at what the machine allows, including for later CONFIG SET calls. Returns true
   * if the current value had to be lowered.
   */
  hold(name: string, ceiling: number): boolean {
    this.ceilings.set(name, ceiling);
    if (this.number(name) <= ceiling) return false;
    this.values.set(name, String(ceiling));
    return true;
  }

  requested(name: string): string | null {
    return this.requests.get(name) ?? null;
  }

  /** Returns whether the setting was given in a flag, the environment or the file. */
  isGiven(name: string): boolean {
    return this.configured.has(name);
  }

  /** Replaces a setting's default with a value detected at startup, which must be valid. */
  adopt(name: string, value: string): void {
    this.values.set(name, value);
  }

  defaultValue(name: string): string {
    return byName.get(name)?.default ?? '';
  }

  /** Settings of this node that CONFIG SET has changed, in the format of CONFIG GET. */
  get changes(): ReadonlyMap<string, string> {
    return new Map([...this.setWhileRunning].map((name) => [name, this.get(name)]));
  }

  /** Calls `run` with the new value after each change of `name`. */
  onChange(name: string, run: (value: string) => void): void {
    if (!byName.has(name)) throw new TgError('INVARIANT', `no setting is named ${name}`);
    this.watchers.set(name, [...(this.watchers.get(name) ?? []), run]);
  }

  /** Calls `run` with all remarks about settings, including earlier ones. */
  onNote(run: (note: Note) => void): void {
    for (const note of this.notes.splice(0)) run(note);
    this.note = run;
  }

  /** `from` is a prefix for the warning, which identifies the value's source. */
  remark(name: string, value: string, from = ''): void {
    const text = byName.get(name)?.remark?.(value) ?? null;
    if (text !== null) this.note({ level: 'warn', text: `${from}${name} ${text}` });
  }

  /** Returns a faster get() for settings that are read with every command. */
  watch(name: string): () => string {
    let current = this.get(name);
    this.onChange(name, (value) => {
      current = value;
    });
    return () => current;
  }

  private parse(setting: Setting, text: string): Parsed {
    const result = setting.schema.safeParse(text);
    if (!result.success) return { error: result.error.issues[0]?.message ?? 'is not valid' };
    const previous = this.values.get(setting.name) ?? setting.default;
    return { ok: true, value: setting.merge?.(previous, result.data) ?? result.data };
  }

  /** Also runs the checks of the settings that were set since the last call. */
  conflict(): string | null {
    const names = [...this.unchecked];
    this.unchecked.clear();
    const broken = this.brokenRelation();
    if (broken !== undefined) return broken.text;
    for (const check of this.checks) {
      const problem = names.some((name) => check.names.includes(name)) ? check.run() : null;
      if (problem !== null) return problem;
    }
    return null;
  }

  /**
   * Registers `run` to validate and apply new values of these settings, for example by loading the
   * files that they refer to. It returns an error text, or null if the values are in effect.
   */
  addCheck(names: readonly string[], run: () => string | null): void {
    this.checks.push({ names, run });
  }

  isFile(name: string): boolean {
    return byName.get(name)?.isFile ?? false;
  }

  /** Returns the first rule involving several settings that the current values violate. */
  private brokenRelation(): Relation | undefined {
    return relations.find(({ holds }) => !holds((name) => this.get(name)));
  }

  private checkRelations(given: readonly Given[]): void {
    const broken = this.brokenRelation();
    if (broken === undefined) return;
    const from = given.find(({ name }) => broken.names.includes(name))?.from ?? 'defaults';
    throw badConfig(from, broken.text);
  }
}

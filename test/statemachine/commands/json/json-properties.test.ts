/** What holds for all documents, paths and texts, checked with seeded random ones. */
import { expect, it } from 'vitest';
import { ReplyBuffer } from '../../../../src/resp/reply-buffer.js';
import { parseJson } from '../../../../src/statemachine/commands/json/parse-json.js';
import { Regex } from '../../../../src/statemachine/commands/json/regex.js';
import { Refusal, Work } from '../../../../src/statemachine/commands/json/work.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { restored } from '../../command-machine.js';
import { drain } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';
import { argsOf, specOf } from '../../words.js';
import { Draw } from '../../write-samples.js';
import { type Decoded, decoded, isError, JsonMachine } from './json-machine.js';
import { containerText, damaged, documentCommand, valueText } from './json-samples.js';

type Model = number | string | Model[] | Map<string, Model>;

function textOf(model: Model): string {
  if (Array.isArray(model)) return `[${model.map(textOf).join()}]`;
  if (!(model instanceof Map)) return JSON.stringify(model);
  return `{${[...model].map(([name, value]) => `"${name}":${textOf(value)}`).join()}}`;
}

/** Large values have several levels of pages, and other large values in them. */
function modelOf(draw: Draw, size: number): Model {
  if (size < 2) return draw.of([draw.below(100_000), 'x'.repeat(draw.of([0, 9, 70, 300, 1100]))]);
  const count = draw.of([2, size >>> 3, size]);
  const values = Array.from({ length: count }, () => modelOf(draw, draw.below((2 * size) / count)));
  return draw.below(2) === 0 ? values : new Map(values.map((value, at) => [String(-at), value]));
}

/** Changes one value in the model, and returns the command that does the same. */
function change(draw: Draw, root: Map<string, Model>): string[] {
  let [path, container]: [string, Model[] | Map<string, Model>] = ['$', root];
  for (;;) {
    const steps: (number | string)[] = [...container.keys()];
    const step = draw.of(steps) ?? 0;
    const inner: Model | undefined = Array.isArray(container)
      ? container[step as number]
      : container.get(step as string);
    if (typeof inner !== 'object' || (container !== root && draw.below(3) === 0)) break;
    [path, container] = [`${path}[${JSON.stringify(step)}]`, inner];
  }
  const value = modelOf(draw, draw.of([0, 0, 0, 0, 5, 60]));
  const kind = draw.below(10);
  if (container instanceof Map) {
    const name = (kind < 6 && draw.of([...container.keys()])) || `n${draw.below(5000)}`;
    if (kind < 4 && container !== root) {
      container.delete(name);
      return kind < 2 ? ['DEL', `${path}.${name}`] : ['MERGE', path, `{"${name}":null}`];
    }
    container.set(container === root ? 'small' : name, value);
    return ['SET', `${path}.${container === root ? 'small' : name}`, textOf(value)];
  }
  const { length } = container;
  const index = draw.of([0, length - 1, draw.below(length)]);
  if (length === 0 || kind < 5) {
    const values = draw.below(9) === 0 ? Array.from({ length: 40 }, () => value) : [value];
    const at = length === 0 ? 0 : index + draw.below(2);
    container.splice(at, 0, ...values.map((each) => structuredClone(each)));
    return ['ARRINSERT', path, String(at), ...values.map(textOf)];
  }
  if (kind === 5) {
    const [from, to] = [draw.below(length / 20), length - 1 - draw.below(length / 20)];
    container.splice(0, length, ...container.slice(from, to + 1));
    return ['ARRTRIM', path, String(from), String(to)];
  }
  container.splice(index, 1, ...(kind === 6 ? [value] : []));
  return kind === 6 ? ['SET', `${path}[${index}]`, textOf(value)] : ['ARRPOP', path, `${index}`];
}

it('a large document follows its model, also in copies, long replies and after a snapshot', {
  tags: 'release',
}, () => {
  const draw = new Draw(1);
  const machine = new JsonMachine();
  const wide = () => Array.from({ length: 1500 }, () => modelOf(draw, draw.of([0, 0, 0, 3])));
  const root = new Map<string, Model>([
    ['array', wide()],
    ['object', new Map(wide().map((value, at) => [`w${at}`, value]))],
    ['mixed', modelOf(draw, 300)],
  ]);
  machine.run('JSON.SET', 'k', '$', textOf(root));
  const [replica, replayed] = [restored(machine), machine.entries.length];
  const changeOnce = () => {
    const [name, ...words] = change(draw, root);
    expect(isError(machine.ask(`JSON.${name}`, 'k', ...words))).toBe(false);
  };
  for (let round = 0; round < byTier({ usual: 6, full: 200 }); round++) {
    const before = textOf(root);
    machine.run('COPY', 'k', 'copy', 'REPLACE');
    const reply = new ReplyBuffer(() => {}, true);
    machine.applyTo(reply, specOf('json.get').opcode, argsOf('json.get', 'k'));
    expect(reply.hasLate).toBe(true);
    for (let nth = 0; nth < 200; nth++) changeOnce();
    expect(decoded(drain(reply, changeOnce)) === before).toBe(true);
    expect(machine.ask('JSON.GET', 'copy') === before).toBe(true);
    expect(machine.ask('JSON.GET', 'k') === textOf(root)).toBe(true);
  }
  for (const entry of machine.entries.slice(replayed)) replica.replay(entry);
  expect(replica.state().equals(machine.state())).toBe(true);
  expect(blocksWithout(machine, ['k', 'copy'])).toBe(0);
});

it('arrays and objects that lose all entries one by one take no more than empty ones', {
  tags: 'release',
}, () => {
  const machine = new JsonMachine();
  const names = Array.from({ length: 1500 }, (_, at) => `${'n'.repeat(90)}${at}`);
  const object = Object.fromEntries(names.map((name) => [name, 1]));
  machine.run('JSON.SET', 'k', '$', JSON.stringify({ array: names, object }));
  for (const [at, name] of names.entries()) {
    expect(machine.ask('JSON.ARRPOP', 'k', '.array', '0')).toBe(`"${name}"`);
    expect(machine.ask('JSON.DEL', 'k', `$.object.${names[(at * 7) % names.length]}`)).toBe(1);
  }
  expect(machine.ask('JSON.GET', 'k')).toBe('{"array":[],"object":{}}');
  expect(machine.ask('JSON.DEBUG', 'MEMORY', 'k')).toBeLessThan(60);
});

it('replies do not depend on the history of a document, and a refusal changes nothing', {
  tags: 'release',
}, () => {
  const draw = new Draw(2);
  const [machine, fresh] = [new JsonMachine(), new JsonMachine()];
  const keys = ['k0', 'k1'];
  const texts = (of: JsonMachine) => keys.map((key) => of.ask('JSON.GET', key));
  const counts = { refused: 0, changed: 0 };
  for (let round = 0; round < byTier({ usual: 2500, full: 200_000 }); round++) {
    if (round % 10 === 0) machine.run('JSON.SET', draw.of(keys), '$', containerText(draw));
    for (const key of keys) {
      const payload = machine.ask('DUMP', key) as string | null;
      fresh.run(...(payload === null ? ['DEL', key] : ['RESTORE', key, '0', payload, 'REPLACE']));
    }
    const [before, command] = [texts(machine), documentCommand(draw, keys)];
    const reply = machine.ask(...command);
    const after = texts(machine);
    const outcome: Decoded[] = [fresh.ask(...command), texts(fresh)];
    expect(outcome, command.join(' ')).toEqual([reply, after]);
    const isSame = after.every((text, at) => text === before[at]);
    if (isError(reply)) expect(isSame, command.join(' ')).toBe(true);
    counts.refused += Number(isError(reply));
    counts.changed += Number(!isSame);
    machine.entries.length = 0;
    fresh.entries.length = 0;
  }
  expect(Math.min(counts.refused, counts.changed)).toBeGreaterThan(200);
  expect(blocksWithout(machine, keys)).toBe(0);
});

it('accepts the texts that JSON.parse() accepts, with the same values', () => {
  const draw = new Draw(3);
  const machine = new JsonMachine();
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const parsed = (text: string): unknown => {
    try {
      return JSON.parse(decoder.decode(Buffer.from(text, 'latin1')), (name, value) => {
        // Redis refuses these too.
        const isWrong = /\p{Surrogate}/u.test(name + value) || Math.abs(value) === Infinity;
        if (isWrong) throw new RangeError('no value of a document');
        return value;
      });
    } catch {
      return undefined;
    }
  };
  for (let round = 0; round < byTier({ quick: 600, usual: 3000, full: 300_000 }); round++) {
    const whole = valueText(draw, 1);
    const text = round % 3 === 0 ? whole : damaged(draw, whole);
    const expected = parsed(text);
    if (expected === undefined) {
      expect(() => parseJson(Buffer.from(text, 'latin1')), text).toThrow(Refusal);
    } else if (isError(machine.ask('JSON.SET', 'k', '$', text))) {
      // A member that a later one of the same name replaces must be valid too.
      expect(text).toMatch(/^\{.*(\\ud|e\d{3})/s);
    } else expect(parsed(machine.ask('JSON.GET', 'k') as string), text).toEqual(expected);
  }
});

it('regular expressions match what those of JavaScript match', { tags: 'release' }, () => {
  const draw = new Draw(4);
  const atoms = 'a b B ä . \\d \\D \\s [ab] [^a] [a-c1] \\x61 \\.'.split(' ');
  const pattern = (depth: number): string => {
    const parts = Array.from({ length: draw.below(4) }, () => {
      if (draw.below(8) === 0) return draw.of(['^', '$', '|']);
      const atom = depth > 0 && draw.below(4) === 0 ? `(${pattern(depth - 1)})` : draw.of(atoms);
      return atom + draw.of(['', '', '', '*', '+', '?', '{2}', '{0,2}', '{1,}', '*?']);
    });
    return parts.join('');
  };
  for (let round = 0; round < byTier({ usual: 2000, full: 200_000 }); round++) {
    const [source, flags] = [pattern(2), draw.of(['', 'i', 's', 'm'])];
    const regex = Regex.compile(Buffer.from(flags ? `(?${flags})${source}` : source), new Work())!;
    const text = Array.from({ length: draw.below(7) }, () => draw.of([...'aabbÄä1 .\n'])).join('');
    const expected = new RegExp(source, `${flags}u`).test(text);
    expect(regex.test(Buffer.from(text), new Work()), `${source} ${flags} ${text}`).toBe(expected);
    try {
      Regex.compile(Buffer.from(damaged(draw, source)), new Work())?.test(
        Buffer.from(text),
        new Work(),
      );
    } catch (error) {
      expect(error).toBeInstanceOf(Refusal);
    }
  }
});

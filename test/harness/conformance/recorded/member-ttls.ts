/**
 * Random commands on sets whose members have TTLs. Their times are either in the past or decades
 * away, so no reply depends on when it is recorded.
 */
import type { Command, Reply } from '../resp-pipe.js';
import type { CaseSet, Draw } from './case-set.js';

const keys = ['a', 'b', 'c'];
const farSeconds = 4_000_000_000;
const unordered = /^S(MEMBERS|INTER|UNION|DIFF)$/;

function time(draw: Draw, unit: string): string {
  const wrong = ['-1', 'x', String(2 ** 46), '9223372036854775807'];
  if (!unit.endsWith('AT')) return draw.mostly(['0'], wrong);
  const seconds = draw.below(8) === 0 ? 1 : farSeconds + draw.below(4);
  return draw.mostly(
    [String(unit.startsWith('P') ? 1000 * seconds + 500 * draw.below(2) : seconds)],
    wrong,
  );
}

/** Returns the parts in a random order, and now and then with one too many or too few. */
function shuffled(draw: Draw, parts: Command[]): string[] {
  const extra = draw.pick([...parts, ['x'], ['MEMBERS'], ['EX']]);
  const left = [...draw.mostly([parts], [[...parts, extra], parts.slice(1)])];
  return parts.concat([[]]).flatMap(() => left.splice(draw.below(left.length || 1), 1).flat());
}

function commands(draw: Draw, memberCount: number): Command[] {
  const key = () => draw.mostly(keys, ['string', 'none']);
  const prefix = draw.pick(['', 'm']);
  const member = () => draw.mostly([prefix], ['m', 'l'.repeat(64)]) + draw.below(memberCount);
  const list = () => {
    const members = draw.several(1, 4, member);
    return ['MEMBERS', draw.mostly([String(members.length)], ['0', '9', '1', 'x']), ...members];
  };
  const all = Array.from({ length: memberCount }, (_, at) => prefix + at);
  const read = (name: string) => ['SPEXPIRETIME', name, 'MEMBERS', String(all.length), ...all];
  const expire = () => {
    const unit = draw.pick(['EXPIRE', 'PEXPIRE', 'EXPIREAT', 'PEXPIREAT', 'EXPIREAT', 'PEXPIREAT']);
    const conditions = draw.several(0, draw.mostly([1], [2]), () => [
      draw.pick(['NX', 'XX', 'GT', 'lt']),
    ]);
    return [`S${unit}`, key(), time(draw, unit), ...shuffled(draw, [list(), ...conditions])];
  };
  const add = () => {
    const unit = draw.pick(['EX', 'PX', 'EXAT', 'PXAT', 'EXAT', 'PXAT']);
    const expiry = draw.pick([[], ['KEEPTTL'], [unit, time(draw, unit)], [unit, time(draw, unit)]]);
    const condition = draw.pick([[], [], [], ['MNX'], ['mxx']]);
    return ['SADDEX', key(), ...shuffled(draw, [list(), expiry, condition])];
  };
  const operation = () => draw.pick(['SINTER', 'SUNION', 'SDIFF']);
  const makers: readonly (() => Command)[] = [
    expire,
    expire,
    add,
    add,
    () => ['SPERSIST', key(), ...list()],
    () => [draw.pick(['SEXPIRETIME', 'SPEXPIRETIME']), key(), ...list()],
    () => [draw.pick(['STTL', 'SPTTL']), draw.pick(['missing', 'string']), ...list()],
    () => [draw.pick(['SADD', 'SREM', 'SMISMEMBER']), key(), member(), member()],
    () => ['SADD', key(), ...all.filter(() => draw.below(3) > 0), member()],
    () => ['SMOVE', key(), key(), member()],
    () => [`${operation()}STORE`, draw.pick(keys), ...draw.several(1, 3, key)],
    () => [operation(), ...draw.several(1, 3, key)],
    () => [`${operation()}CARD`, '2', key(), key()],
    () =>
      draw.pick([
        ['SCARD', key()],
        ['SORT', key(), 'ALPHA'],
        ['ZINTERCARD', '1', key()],
      ]),
    () => draw.pick([['COPY', draw.pick(keys), draw.pick(keys), 'REPLACE'], read(key())]),
  ];
  return [
    ['SET', 'string', 'text'],
    ...draw.several(120, 120, () => draw.pick(makers)()),
    ...keys.flatMap((name) => [['SMEMBERS', name], read(name)]),
  ];
}

function comparable([name]: Command, { raw, elements }: Reply): string {
  if (!unordered.test(name!) || elements === null) return raw;
  return (
    raw[0] +
    elements
      .map((each) => each.raw)
      .sort()
      .join('')
  );
}

export const memberTtls: CaseSet = {
  commands: (draw) => commands(draw, draw.mostly([8], [200, 700])),
  comparable,
};

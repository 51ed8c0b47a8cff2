/** Random commands for positions, in a few places that are near each other or at the edges. */
import type { Random } from './command-generator.js';
import type { Values } from './hash-command-generator.js';
import type { Command } from './resp-pipe.js';

const members = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const places = [
  '13.361389 38.115556',
  '15.087269 37.502669',
  '13.5 38',
  '-122.27 37.8',
  '-73.97 40.78',
  '179.9 10',
  '-179.9 10',
  '0 0',
  '0.0001 0.0001',
  '5 84.9',
  '6 -84.9',
  '2.35 48.85',
].map((place) => place.split(' '));
const badPlaces = [
  ['181', '0'],
  ['0', '85.1'],
  ['x', '0'],
];
const units = ['m', 'km', 'KM', 'ft', 'mi'];
const sizes = ['0', '1', '200', '1000', '5000', '100000'];

export class GeoCommandGenerator {
  constructor(
    private readonly random: Random,
    private readonly from: Pick<Values, 'key'>,
  ) {}

  next(): Command {
    const { key } = this.from;
    const makers: readonly (() => Command)[] = [
      () => this.add(),
      () => this.add(),
      () => this.add(),
      () => [this.pick(['GEOPOS', 'GEOHASH']), key(), ...this.members()],
      () => ['GEODIST', key(), this.member(), this.member(), ...this.pick([[], [this.unit()]])],
      () => this.search(),
      () => this.search(),
      () => this.olderSearch(),
    ];
    return this.pick(makers)();
  }

  private add(): Command {
    const options = this.pick([[], [], [], ['NX'], ['XX'], ['CH'], ['nx', 'XX']]);
    const added = this.members().flatMap((member) => [...this.place(), member]);
    return ['GEOADD', this.from.key(), ...options, ...added];
  }

  /** Every search sorts its results: otherwise Redis 7.0 has another order than 7.2. */
  private search(): Command {
    const { key } = this.from;
    const isStored = this.random(3) === 0;
    const start = isStored ? ['GEOSEARCHSTORE', key(), key()] : ['GEOSEARCH', key()];
    const center = this.pick([
      ['FROMMEMBER', this.member()],
      ['FROMLONLAT', ...this.place()],
    ]);
    const area = this.pick([
      ['BYRADIUS', this.size(), this.unit()],
      ['BYBOX', this.size(), this.size(), this.unit()],
    ]);
    const more = this.pick([[], [], ['COUNT', '2'], ['FOO'], ['ANY'], ['COUNT', '0']]);
    return [...start, ...center, ...area, this.pick(['ASC', 'DESC']), ...more, ...this.details()];
  }

  private olderSearch(): Command {
    const { key } = this.from;
    const isMember = this.random(2) === 0;
    const name = isMember ? 'GEORADIUSBYMEMBER' : 'GEORADIUS';
    const center = isMember ? [this.member()] : this.place();
    const suffix = this.pick(['', '', '_RO']);
    const store = this.pick([[], [], ['STORE', key()]]);
    const area = [...center, this.size(), this.unit(), 'ASC'];
    return [`${name}${suffix}`, key(), ...area, ...this.details(), ...store];
  }

  private details(): string[] {
    return ['WITHDIST', 'WITHHASH', 'WITHCOORD'].filter(() => this.random(4) === 0);
  }

  private place(): string[] {
    return this.pick(this.random(30) === 0 ? badPlaces : places);
  }

  private member(): string {
    return this.pick(members);
  }

  private members(): string[] {
    return Array.from({ length: 1 + this.random(4) }, () => this.member());
  }

  private size(): string {
    return this.random(30) === 0 ? this.pick(['-1', 'x']) : this.pick(sizes);
  }

  private unit(): string {
    return this.random(30) === 0 ? 'yd' : this.pick(units);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random(from.length)]!;
  }
}

/** Shows the incoming links in INFO, metrics and findings. Only the leader knows their state. */
import { duration } from '../../group/duration.js';
import { finding, notice } from '../../group/findings.js';
import type { Finding, LinkStatus } from '../../group/node-reports.js';
import type { InfoFields } from '../../server/extension.js';
import { counter, gauge, type Metric, type Sample, secondsOf } from '../http/metric.js';
import { replacedText } from './line-texts.js';
import type { Settings } from './link-settings.js';
import { allPrefixStates } from './prefix-states.js';

export function linkInfo(statuses: readonly LinkStatus[]): InfoFields {
  const seconds = (ms: number | null) => (ms === null ? -1 : Math.floor(ms / 1000));
  return statuses.map(({ name, state, behindMs, behindEntries, keys, copies }) => [
    `link_${name}`,
    `state=${state},behind_seconds=${seconds(behindMs)},behind_entries=${behindEntries ?? -1},` +
      `keys=${keys},copies=${copies}`,
  ]);
}

const behindMsMax = 30_000;

export function linkFindings({ name, state, behindMs, server, error }: LinkStatus): Finding[] {
  const is = (what: string) => [finding('link', null, `The link ${name} is ${what}.`)];
  if (error === replacedText(name)) return is('waiting for a decision: its source was restored');
  if (state === 'waits') return is(server ? 'refused' : 'interrupted');
  if (state === 'paused') return is('paused');
  return state === 'follows' && (behindMs ?? 0) > behindMsMax
    ? is(`${duration(behindMs!)} behind`)
    : [];
}

/** Warns about prefixes whose home is another cluster, but whose keys no link is copying. */
export function linkNotices(settings: Settings): Finding[] {
  return [...allPrefixStates(settings)].flatMap(([prefix, { own, home, links }]) => {
    if (home === null || home.home === own || links.length > 0) return [];
    return notice(
      'missing-link',
      null,
      `The keys under '${prefix}' are stale: no link copies them from their home.`,
      `Add a link from '${home.home}' with link add --replace.`,
    );
  });
}

export function linkMetrics(statuses: readonly LinkStatus[]): Metric[] {
  const ofEach = (read: (link: LinkStatus) => number | null) =>
    statuses.flatMap((link): Sample[] => {
      const value = read(link);
      return value === null ? [] : [[value, { link: link.name }]];
    });
  return [
    gauge(
      'link_connected',
      'Whether the link receives changes from the other cluster.',
      ofEach(({ state }) => (state === 'waits' || state === 'paused' ? 0 : 1)),
    ),
    gauge(
      'link_behind_seconds',
      'Time since this cluster was last caught up with the other one.',
      ofEach(({ behindMs }) => secondsOf(behindMs)),
    ),
    gauge(
      'link_behind_entries',
      'Log entries in the other cluster whose changes have not arrived yet.',
      ofEach(({ behindEntries }) => behindEntries),
    ),
    counter(
      'link_keys',
      'Keys that the link has written.',
      ofEach(({ keys }) => keys),
    ),
    counter(
      'link_bytes',
      'Bytes that the link has received.',
      ofEach(({ bytes }) => bytes),
    ),
    counter(
      'link_copies',
      'Full copies that the link has made.',
      ofEach(({ copies }) => copies),
    ),
  ];
}

/** The form in which features provide Prometheus metrics and their current values to /metrics. */
import type { SharedSettings } from '../../group/shared-settings.js';

export type Labels = Readonly<Record<string, string | number>>;
export type Sample = readonly [value: number, labels?: Labels];
/** A number is the only sample. Null means that there is none. */
export type Samples = number | null | readonly Sample[];

export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge';
  readonly samples: Samples;
}

export function gauge(name: string, help: string, samples: Samples): Metric {
  return { name: `tgcache_${name}`, help, type: 'gauge', samples };
}

export function counter(name: string, help: string, samples: Samples): Metric {
  return { name: `tgcache_${name}_total`, help, type: 'counter', samples };
}

/**
 * Wraps the samples of a metric that comes from the replicated state, and omits them until the node
 * has caught up after its start. While the node replays its log, a counter is lower than it was
 * before the restart. Prometheus would take that for a reset, and count everything twice.
 */
export function ofState(server: { sharedSettings: SharedSettings }, samples: Samples): Samples {
  return server.sharedSettings.settingsKnown === 'current' ? samples : null;
}

export const secondsOf = (ms: number | null) => (ms === null ? null : ms / 1000);

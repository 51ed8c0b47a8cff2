/** The links that copy keys from other clusters. Nothing is shown if there are none. */
import type { LinkStatus, LinksReport } from '../../../src/features/links/shapes/links.js';
import { about } from '../../data/format.js';

/** A link that was complete more recently is not behind. */
const freshMs = 3000;

const states: Readonly<Record<LinkStatus['state'], string>> = {
  copies: 'copying all keys',
  follows: 'connected',
  waits: 'interrupted',
  paused: 'paused',
  idle: 'connected, nothing to copy',
};

/** A link that waits although it is connected has a prefix that its source refuses. */
const stateOf = ({ state, server }: LinkStatus) =>
  state === 'waits' && server !== null ? 'rejected' : states[state];

function behindOf({ state, behindMs }: LinkStatus): string {
  if (state === 'idle' || state === 'paused' || behindMs === null) return '–';
  return behindMs < freshMs ? 'up to date' : `${about(behindMs)} behind`;
}

export function Links({ links }: Pick<LinksReport, 'links'>) {
  if (links.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="links">
      <header>
        <h2 id="links">Links from other clusters</h2>
      </header>
      <table class="table roomy">
        <thead>
          <tr>
            <th>Source</th>
            <th>State</th>
            <th>Lag</th>
            <th>Prefixes</th>
          </tr>
        </thead>
        <tbody>
          {links.map((link) => (
            <tr key={link.name}>
              <td>{link.name}</td>
              <td>
                <span class={link.state === 'waits' ? 'text-bad' : ''}>{stateOf(link)}</span>
                {link.error === null ? '' : `: ${link.error}`}
              </td>
              <td>{behindOf(link)}</td>
              <td class="mono">{link.prefixes.join(' ')}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** Reads server-sent events as they come, over node:http. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { responseTo } from './requests.js';

export interface ServerEvent {
  readonly id: string | null;
  /** `message` where it has no name. */
  readonly name: string;
  /** Null: there is none, and a browser would show nothing. */
  readonly data: unknown;
}

export interface EventSource {
  readonly events: ServerEvent[];
  readonly status: number;
  readonly isOver: boolean;
  pause(): void;
  resume(): void;
  close(): void;
}

function eventOf(text: string): ServerEvent {
  const fields = new Map(text.split('\n').map((line) => line.split(/: (.*)/s) as [string, string]));
  const data = fields.get('data');
  return {
    id: fields.get('id') ?? null,
    name: fields.get('event') ?? 'message',
    data: data === undefined ? null : JSON.parse(data),
  };
}

/** Resolves when the answer begins. */
export async function listen(
  node: ScenarioNode,
  path: string,
  headers: OutgoingHttpHeaders = {},
): Promise<EventSource> {
  const events: ServerEvent[] = [];
  let [rest, isOver] = ['', false];
  const response = await responseTo(node, path, headers);
  response.setEncoding('utf8');
  response.on('data', (text: string) => {
    const parts = (rest + text).split('\n\n');
    rest = parts.pop()!;
    events.push(...parts.map(eventOf));
  });
  // A stream that breaks is over, like one that ends.
  response.on('error', () => {});
  response.on('close', () => {
    isOver = true;
  });
  return {
    events,
    status: response.statusCode!,
    get isOver() {
      return isOver;
    },
    pause: () => void response.pause(),
    resume: () => void response.resume(),
    close: () => void response.destroy(),
  };
}

/** A state machine for the tests of documents, whose replies are values instead of bytes. */
import { newestLevel } from '../../../../src/levels.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../../command-machine.js';

/** Errors begin with `-`, as other lines that are no integers do with their sign. */
export type Decoded = null | number | string | Decoded[];

export function decoded(reply: string): Decoded {
  let at = 0;
  const next = (): Decoded => {
    const end = reply.indexOf('\r\n', at);
    const [sign, line] = [reply[at]!, reply.slice(at + 1, end)];
    at = end + 2;
    if (sign === '_' || (sign === '$' && line === '-1')) return null;
    if (sign === '*' || sign === '%') {
      return Array.from({ length: Number(line) * (sign === '%' ? 2 : 1) }, next);
    }
    if (sign !== '$') return sign === ':' ? Number(line) : sign + line;
    at += Number(line) + 2;
    return reply.slice(end + 2, at - 2);
  };
  return next();
}

export const isError = (reply: Decoded) => typeof reply === 'string' && /^-[A-Z]/.test(reply);

export class JsonMachine extends CommandMachine {
  constructor(maxmemory = 0) {
    super([['level', String(newestLevel())]]);
    const settings = { maxmemory: String(maxmemory), 'maxmemory-policy': 'allkeys-tlru' };
    this.replay(encodeSettings(this.nowMs, 1, Object.entries(settings)));
  }

  ask(...words: string[]): Decoded {
    return decoded(this.run(...words));
  }
}

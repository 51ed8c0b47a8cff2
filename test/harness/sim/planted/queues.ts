/** Bugs of job queues, which runs with waiting workers find. */

import { LostNodes } from '../../../../src/features/waiting/lost-nodes.js';
import { WaitQueue } from '../../../../src/features/waiting/wait-queue.js';
import { WaitingClients } from '../../../../src/features/waiting/waiting-clients.js';
import { Wait } from '../../../../src/server/clients/blocked.js';
import { Settings } from '../../../../src/settings/settings.js';
import { HandedOut } from '../../../../src/statemachine/parts/handed-out/handed-out.js';
import { Sessions } from '../../../../src/statemachine/parts/once/sessions.js';
import { type Inside, type Plant, replace, together } from './plant.js';

export const queueBugs = {
  'elements are not kept until their clients have them': replace(HandedOut, 'add', () => () => {}),
  'elements of lost nodes do not return': replace(LostNodes, 'giveUp', () => () => {}),
  'a reset returns a job that was read': replace(
    Settings,
    'redisValue',
    (original) =>
      function (this: Inside, name: string) {
        return name === 'lost-pops' ? 'return-on-reset' : original.call(this, name);
      },
  ),
  'answers with jobs are discarded like others': replace(Sessions, 'hold', () => () => {}),
  'CLIENT KILL does not wait for the leader': replace(
    WaitingClients,
    'whenDequeued',
    () => () => null,
  ),
  'nil if no leader answers': replace(
    WaitingClients,
    'giveUp',
    () =>
      function (this: Inside, waiting: Inside) {
        this.stop(waiting, null);
      },
  ),
  'nil if the node stops': replace(Wait, 'hurry', () => Wait.prototype.end),
  'nil while others are served one after the other': together(
    replace(
      WaitQueue,
      'serveKey',
      (original) =>
        function (this: Inside, key: Inside, elements: number) {
          if (key.claimed === 0) original.call(this, key, Math.min(elements, 1));
        },
    ),
    replace(
      WaitQueue,
      'timeOut',
      () =>
        function (this: Inside, queued: Inside) {
          if (queued.claim === null) this.remove(queued);
          return queued.claim === null;
        },
    ),
  ),
  'a pop takes from the key that woke it': together(
    replace(WaitQueue, 'claimOf', () => (_queued: Inside, key: Inside) => ({ key, count: 1 })),
    replace(
      WaitQueue,
      'serve',
      (original) =>
        function (this: Inside, queued: Inside, claim: Inside) {
          const { words, keys } = queued;
          const isKey = (word: string) => keys.some(({ name }: Inside) => name === word);
          queued.words = words.map((word: string) => (isKey(word) ? claim.key.name : word));
          const isSent = original.call(this, queued, claim);
          queued.words = words;
          return isSent;
        },
    ),
  ),
} satisfies Record<string, Plant>;

/** Bugs of job queues, which runs with waiting workers find. */
import { WaitingClients } from '../../../src/server/waiting/waiting-clients.js';
import { HandedOut } from '../../../src/statemachine/handed-out/handed-out.js';
import { type Plant, replace } from './plant.js';

export const queueBugs = {
  'elements are not kept until their clients have them': replace(HandedOut, 'add', () => () => {}),
  'elements of lost nodes do not return': replace(WaitingClients, 'isLost', () => () => false),
} satisfies Record<string, Plant>;

/** A reply of each type, as returned by DEBUG PROTOCOL to clients and scripts. */
import type { ReplySink } from '../../resp/reply-sink.js';

const behindAttribute = 'Some real reply following the attribute';
const bigNumber = '1234567999999999999999999999999999999';

function three(reply: ReplySink): void {
  for (let at = 0; at < 3; at++) reply.integer(at);
}

/** The samples of Redis except for `push`, which needs a client. */
export const replySamples: ReadonlyMap<string, (reply: ReplySink) => void> = new Map([
  ['string', (reply) => reply.text('Hello World')],
  ['integer', (reply) => reply.integer(12345)],
  // biome-ignore lint/suspicious/noApproximativeNumericConstant: it is the sample that Redis gives
  ['double', (reply) => reply.double(3.141)],
  ['null', (reply) => reply.nil()],
  [
    'array',
    (reply) => {
      reply.array(3);
      three(reply);
    },
  ],
  [
    'set',
    (reply) => {
      reply.set(3);
      three(reply);
    },
  ],
  [
    'map',
    (reply) => {
      reply.map(3);
      for (let at = 0; at < 3; at++) {
        reply.integer(at);
        reply.boolean(at === 1);
      }
    },
  ],
  // A RESP3 attribute is metadata that precedes a reply, and this is just that reply. The server's
  // DEBUG command writes the attribute itself first, and only for RESP3 clients.
  ['attrib', (reply) => reply.text(behindAttribute)],
  ['verbatim', (reply) => reply.verbatim('txt', 'This is a verbatim\nstring')],
  ['true', (reply) => reply.boolean(true)],
  ['false', (reply) => reply.boolean(false)],
  ['bignum', (reply) => reply.bigNumber(bigNumber)],
]);

export const noSuchSample =
  'ERR Wrong protocol type name. Please use one of the following: ' +
  'string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false';

/** The reply if the client or script cannot receive a push message. */
export const noPush = 'ERR RESP2 is not supported by this command';

/** HIMPORT. Its subcommands manage the connection's fieldsets, except for SET, which is a write. */
import { encodeFieldset } from '../../statemachine/api/commands.js';
import { fieldsetBytesMax, hashImportSpec } from '../clients/fieldsets.js';
import { container, type LocalSpec, local } from '../local-spec.js';

// Earlier writes already have their fields, so these subcommands don't have to wait for them.
const described = {
  group: 'hash',
  since: '8.10.0',
  acl: ['hash', 'slow'],
  flags: ['noscript'],
  anytime: true,
} as const;

const tooLarge = `ERR a connection's fieldsets take at most ${fieldsetBytesMax} bytes`;

const prepare: LocalSpec['run'] = ({ session }, args, reply) => {
  // Don't sort fields that can't be kept anyway.
  if (args.byteLength > 2 * fieldsetBytesMax) return reply.error(tooLarge);
  const fields = Array.from({ length: args.count - 3 }, (_, nth) => args.view(3 + nth));
  const encoded = encodeFieldset(fields);
  if (encoded === null) reply.error('ERR duplicate field name in fieldset');
  else if (session.fieldsets.set(args.text(2), encoded)) reply.ok();
  else reply.error(tooLarge);
};

export const hashImportCommand = container(
  'himport',
  { ...described, summary: 'Stores many hashes that have the same fields.' },
  [
    local(
      'prepare',
      -4,
      {
        ...described,
        complexity: 'O(N*log(N))',
        summary: 'Names a list of fields (a fieldset) for this connection.',
        syntax: 'fieldset-name field [field ...]',
      },
      prepare,
    ),
    hashImportSpec,
    local(
      'discard',
      3,
      { ...described, summary: 'Forgets a fieldset.', syntax: 'fieldset-name' },
      ({ session }, args, reply) => reply.integer(Number(session.fieldsets.delete(args.text(2)))),
    ),
    local(
      'discardall',
      2,
      { ...described, summary: 'Forgets all fieldsets.' },
      ({ session }, _args, reply) => reply.integer(session.fieldsets.clear()),
    ),
  ],
);

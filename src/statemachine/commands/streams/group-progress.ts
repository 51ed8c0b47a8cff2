/** Reports the progress of a stream's consumer groups, for queue monitoring. */
import { agreedLimits } from '../../../agreed-limits.js';
import { limits } from '../../../limits.js';
import { latin1Bytes, latin1Text } from '../../bytes/latin1.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { HALF_BITS } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { GroupProgress, StreamProgress } from '../../values/value-type.js';
import { lagOf } from './group-values.js';

const futureMsMax = 1000;

/** An ID with a time below this, which is in 2001, is assumed not to be a timestamp. */
const clockMsMin = 1e12;

export function progressOf(keyspace: StreamedView, stream: StreamItems): StreamProgress {
  const { groups, firstId, newestId } = stream;
  const firstMs = Number(firstId >> HALF_BITS);
  return {
    oldestMs: firstMs >= clockMsMin && firstMs <= keyspace.unixMs + futureMsMax ? firstMs : null,
    groupCount: groups.count,
    groupsAfter(name, most) {
      // The limit on group names is borrowed from the names of keys that clients block on.
      const after = name === null ? null : latin1Bytes(name);
      return groups
        .after(after, most, agreedLimits.waitedNameBytesMax)
        .map((group): GroupProgress => {
          const lag = lagOf(stream, firstId, group);
          return {
            name: latin1Text(group.name),
            lastId: group.lastId,
            // Clamp the lag, because a client may have set a wrong `entries-read`.
            lag: lag === null || lag < 0n ? null : Math.min(Number(lag), stream.count),
            hasUndelivered: newestId > group.lastId,
            pending: group.pending,
            consumers: group.consumers,
            seenMs: group.consumers > limits.watchedConsumersMax ? null : groups.lastSeenMs(group),
          };
        });
    },
  };
}

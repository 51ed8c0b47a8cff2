/** For commands outside of the log that extend the reads of strings and of streams. */
export {
  feedOf,
  isFeed,
  type ReadOptions,
  readOptionsIn,
} from '../commands/streams/read-options.js';
export { replyNews, startOfRead } from '../commands/streams/stream-reads.js';
export { giveStrings } from '../commands/strings/strings.js';

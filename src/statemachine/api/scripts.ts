/** For code that checks scripts' permissions and delivers the messages that they publish. */

export { stackBytes } from '../lua/machine.js';
export {
  noHost,
  type Rights,
  type ScriptCall,
  type ScriptHost,
  type ScriptMessage,
} from '../scripts/host.js';
export { noPush, noSuchSample, replySamples } from '../scripts/reply-samples.js';
export { Scripts } from '../scripts/scripts.js';

/** For code that checks scripts' permissions and delivers the messages that they publish. */

// The stack space that a script may use, so that a starting node can check that it has enough.
export { stackBytes } from '../lua/machine.js';
export {
  // The ScriptHost for a state machine that doesn't belong to a running node.
  noHost,
  type Rights,
  type ScriptCall,
  type ScriptHost,
  type ScriptMessage,
} from '../scripts/host.js';
// The sample replies and errors of DEBUG PROTOCOL, which both clients and scripts can call.
export { noPush, noSuchSample, replySamples } from '../scripts/reply-samples.js';
export { Scripts } from '../scripts/scripts.js';

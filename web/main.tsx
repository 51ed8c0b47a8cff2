/** The entry point of the console. */
import { options, render } from 'preact';
import { followCluster } from './data/cluster.js';
import { loadSession } from './data/session.js';
import { App } from './shell/app.js';
import { ignoreRepeatedPresses } from './shell/single-presses.js';

// By default, effects run after the next frame. A key press or a click before that would reach the
// listeners of the earlier state, so they run as soon as the page has changed.
options.requestAnimationFrame = (run) => queueMicrotask(run);

ignoreRepeatedPresses();
render(<App />, document.body);
void loadSession();
void followCluster();

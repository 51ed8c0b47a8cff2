/** Runs the ordinary cases and prints each. Arguments: a pattern for titles, another program. */
import { runOrdinary } from './ordinary-node.js';

const [pattern = '', program] = process.argv.slice(2);
const faults = await runOrdinary({ only: new RegExp(pattern), program, print: console.log });
console.log({ faults });
process.exitCode = faults.length === 0 ? 0 : 1;

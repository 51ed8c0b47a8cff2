/** Runs costly cases and prints each. Arguments: first seed, number of cases, another program. */
import { runCases } from './full-node.js';

const [firstSeed = '1', cases = '1000', program] = process.argv.slice(2);
const run = { firstSeed: Number(firstSeed), cases: Number(cases), program, print: console.log };
if (!(run.firstSeed >= 0 && run.cases > 0)) throw new Error('usage: [SEED [CASES [PROGRAM]]]');
const outcome = await runCases(run);
console.log(outcome);
process.exitCode = outcome.faults.length === 0 ? 0 : 1;

/** The workloads on which hit ratios are measured. README.md describes them and their inputs. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { readTraceKeys } from '../lib/trace-files.js';
import { addTtls, ttlKinds } from './generators/added-ttls.js';
import { generateMeta } from './generators/meta.js';
import { generateLoop, generateScans, generateZipf } from './generators/patterns.js';
import { day, ttlMixes } from './generators/ttls.js';
import { generateTwitter, twitterClusters } from './generators/twitter.js';
import { generateWebApplication } from './generators/web-application.js';
import type { Trace } from './trace.js';

export interface Workload {
  readonly name: string;
  readonly load: () => Trace;
}

const generatedRequests = 1_000_000;
const recordedRequestsMax = 2_000_000;

export function generatedWorkloads(requests = generatedRequests): Workload[] {
  const { none, half, tw4, tw52 } = ttlMixes;
  return [
    ...Object.entries(twitterClusters).map(([name, cluster]) => ({
      name: `twitter ${name}`,
      // This cluster has 67 kB values, so a full run would spend its time copying them.
      load: () => generateTwitter(name === 'c50' ? requests / 5 : requests, cluster),
    })),
    { name: 'app', load: () => generateWebApplication(requests) },
    { name: 'zipf 0.9', load: () => generateZipf(requests, none) },
    { name: 'zipf 0.9 tw4', load: () => generateZipf(requests, tw4) },
    { name: 'scan', load: () => generateScans(requests, none, 0) },
    { name: 'scan tw52', load: () => generateScans(requests, tw52, day) },
    { name: 'loop', load: () => generateLoop(requests, none) },
    { name: 'loop half', load: () => generateLoop(requests, half) },
  ];
}

/** The file names under which each third-party input is recognized. */
const inputNames = {
  'c2k-web07': /^(web07\.trace|trace-mt-20130703\.trc\.bin|c2k-web07\.tlt)(\.[gx]z)?$/,
  'c2k-orm-busy': /^(orm-busy\.trace|c2k-orm-busy\.tlt)(\.[gx]z)?$/,
  scarab: /^(scarab-recs\.trace|scarab\.tlt)(\.[gx]z)?$/,
  'meta kv': /^(kvcache_reg\.)?pop\.json$/,
};

/** Returns the workloads that can run, and the third-party inputs that `directory` lacks. */
export function findWorkloads(directory?: string): { found: Workload[]; missing: string[] } {
  const files = directory === undefined ? [] : listFiles(directory);
  const found: Workload[] = [];
  const missing: string[] = [];
  for (const [name, pattern] of Object.entries(inputNames)) {
    const file = files.find((each) => pattern.test(path.basename(each)));
    if (file === undefined) missing.push(name);
    else if (name === 'meta kv') found.push({ name: 'meta kv tw4', load: () => loadMeta(file) });
    else found.push(...recordedWorkloads(name, file));
  }
  if (directory !== undefined && found.length === 0) {
    throw new Error(`${directory} contains none of the traces listed in bench/hits/README.md`);
  }
  return { found: [...found, ...generatedWorkloads()], missing };
}

function listFiles(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.sort().map((name) => path.join(directory, name));
}

function recordedWorkloads(name: string, file: string): Workload[] {
  return ttlKinds.map((kind) => ({
    name: `${name} ${kind}`,
    load() {
      const keys = readTraceKeys(file);
      if (Array.isArray(keys)) throw new Error(`${file} is not a binary trace; download it again`);
      return addTtls(keys.subarray(0, recordedRequestsMax), kind);
    },
  }));
}

function loadMeta(popularityFile: string): Trace {
  const files = [popularityFile, popularityFile.replace(/pop\.json$/, 'sizes.json')];
  const [popularity, sizes] = files.map((file) => JSON.parse(readFileSync(file, 'utf8')));
  return generateMeta(generatedRequests, ttlMixes.tw4, { ...popularity, ...sizes });
}

/**
 * Collects settings from flags, the environment and the file, in that order of precedence. Each
 * value records its source for error messages. Names are validated here, and values later.
 */
import { checkName, checkSettingName } from './known-names.js';
import { badConfig, type Given, isSecret } from './settings.js';
import { readConfigFile } from './settings-file.js';

/** `set` contains the arguments of --set. If a name occurs more than once, the last one counts. */
export function gatherSettings(set: readonly string[], file: string | null): Given[] {
  const flags = [...set].reverse().map(parseSet);
  const fromFile = file === null ? [] : readConfigFile(file);
  return [...flags, ...readEnvironment(process.env), ...fromFile];
}

export const setupTokenVariable = 'TGCACHE_SETUP_TOKEN';
/** Commands read these variables, which aren't settings. */
const commandVariables = [setupTokenVariable, 'TGCACHE_LINK_PASSWORD'];

/**
 * Reads variables such as TGCACHE_MAX_STALENESS_MS, which sets max-staleness-ms. Refuses unknown
 * names.
 */
export function readEnvironment(environment: NodeJS.ProcessEnv): Given[] {
  const given: Given[] = [];
  for (const [variable, value] of Object.entries(environment)) {
    if (!variable.startsWith('TGCACHE_') || value === undefined) continue;
    if (commandVariables.includes(variable) || isPlatformVariable(variable, value)) continue;
    const name = variable.slice('TGCACHE_'.length).toLowerCase().replaceAll('_', '-');
    const from = `environment variable ${variable}`;
    checkName(name, from);
    given.push({ name, value, from });
  }
  return given;
}

/**
 * Recognizes variables that Kubernetes creates for each Service. For a Service named tgcache or
 * tgcache-peers they begin with TGCACHE_ too. Docker does the same for linked containers.
 */
function isPlatformVariable(variable: string, value: string): boolean {
  if (/_PORT$/.test(variable) && /^(tcp|udp|sctp):\/\//.test(value)) return true;
  const ends = 'SERVICE_HOST|SERVICE_PORT(_.+)?|PORT_\\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?';
  return new RegExp(`_(${ends})$`).test(variable);
}

/** Parses the NAME=VALUE of --set. */
export function parseSet(text: string): Given {
  const at = text.indexOf('=');
  if (at < 1) throw badConfig(`--set ${text}`, 'must be NAME=VALUE');
  const name = text.slice(0, at);
  // Errors must not show the value, which may be a password.
  const from = `--set ${name}`;
  checkSettingName(name, from);
  return { name, value: text.slice(at + 1), from };
}

/** Returns whether the NAME=VALUE of --set contains a password or another secret. */
export function setsSecret(text: string): boolean {
  const at = text.indexOf('=');
  return at > 0 && isSecret(text.slice(0, at));
}

/**
 * `cluster start` uses this variable to tell its nodes how many of them share the machine, so that
 * each only plans for its share of the memory. Setting `memory-limit` instead would make that share
 * look like a limit that the operator chose, and older releases would refuse a new setting.
 */
export const localNodesVariable = 'LOCAL_TGCACHE_NODES';

export function localNodes(environment: NodeJS.ProcessEnv): number {
  const text = environment[localNodesVariable] ?? '1';
  if (/^[1-9]\d{0,3}$/.test(text)) return Number(text);
  throw badConfig(`environment variable ${localNodesVariable}`, 'must be a number of nodes');
}

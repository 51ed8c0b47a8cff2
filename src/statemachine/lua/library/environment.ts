/** The globals for scripts: the libraries of Lua and those that Redis adds. */

import type { Machine } from '../machine.js';
import { Table } from '../table.js';
import { baseFunctions, Names } from './base.js';
import { bitFunctions } from './bits.js';
import { coroutineLibrary } from './coroutines.js';
import { JsonSettings, jsonLibrary } from './json.js';
import { define, libraryOf } from './library.js';
import { mathConstants, mathFunctions, RandomGenerator } from './math.js';
import { packConstants, packFunctions } from './message-pack.js';
import { stringFunctions } from './strings.js';
import { structFunctions } from './structs.js';
import { tableFunctions } from './tables.js';

export interface Environment {
  readonly globals: Table;
  /** The libraries, which scripts must not change. */
  readonly readOnlyTables: readonly Table[];
  /** Resets the settings that the previous script made. */
  begin(seed: number): void;
}

/** Creates the globals. `hasArrayMarks` is passed on to jsonLibrary(). */
export function environmentOf(machine: Machine, hasArrayMarks = true): Environment {
  const globals = new Table();
  const generator = new RandomGenerator();
  const names = new Names();
  const json = new JsonSettings();
  define(machine, globals, baseFunctions(machine, globals, names));
  const libraries: Readonly<Record<string, Table>> = {
    coroutine: coroutineLibrary(machine),
    string: libraryOf(machine, stringFunctions(machine)),
    table: libraryOf(machine, tableFunctions(machine)),
    math: libraryOf(machine, mathFunctions(generator), mathConstants),
    bit: libraryOf(machine, bitFunctions),
    cjson: jsonLibrary(machine, json, hasArrayMarks),
    cmsgpack: libraryOf(machine, packFunctions, packConstants),
    struct: libraryOf(machine, structFunctions),
  };
  for (const [name, library] of Object.entries(libraries)) globals.set(name, library);
  const strings = new Table();
  strings.set('__index', libraries.string);
  machine.strings = strings;
  globals.set('_VERSION', 'Lua 5.1');
  globals.set('_G', globals);
  return {
    globals,
    readOnlyTables: [...Object.values(libraries), strings],
    begin(seed) {
      generator.seed(seed);
      names.begin();
      json.begin();
    },
  };
}

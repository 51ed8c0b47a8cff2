/** The library `coroutine`. */
import { Coroutine } from '../coroutine.js';
import type { Machine } from '../machine.js';
import { sizes } from '../sizes.js';
import type { Table } from '../table.js';
import {
  LuaError,
  type LuaFunction,
  native,
  type Paused,
  type Results,
  type Value,
} from '../value.js';
import type { Arguments } from './arguments.js';
import { guarded } from './base.js';
import { libraryOf } from './library.js';

/** Steps for creating a coroutine. */
const createSteps = 50;
/** Steps for resuming a coroutine. Resuming each function on its stack costs further steps. */
const resumeSteps = 20;
/** Resuming costs another step for this many bytes of the coroutine's paused stack. */
const heldBytesPerStep = 100;
/** The stack space that resume() itself takes, besides the coroutine's functions. */
const resumeBytes = 1500;

function create(given: Arguments): Coroutine {
  const { machine } = given;
  const [main] = given.values;
  if (typeof main !== 'function' || main.isNative === true) {
    throw given.fault(1, 'Lua function expected');
  }
  machine.took(createSteps);
  machine.budget.allocate(sizes.routine);
  machine.hasCoroutines = true;
  return new Coroutine(main);
}

function coroutineIn(given: Arguments): Coroutine {
  const [value] = given.values;
  if (value instanceof Coroutine) return value;
  throw given.fault(1, 'coroutine expected');
}

function resume(machine: Machine, coroutine: Coroutine, given: readonly Value[]): Results {
  const { status, heldBytes } = coroutine;
  if (status !== 'suspended') throw new LuaError(`cannot resume ${status} coroutine`);
  machine.took(resumeSteps + Math.floor(heldBytes / heldBytesPerStep));
  const { stackLeft, site, running, frame } = machine;
  machine.takeRoom(resumeBytes + heldBytes);
  if (running !== null) running.status = 'normal';
  coroutine.status = 'running';
  machine.running = coroutine;
  try {
    const results = coroutine.resume(given, machine);
    coroutine.heldBytes = stackLeft - resumeBytes - machine.stackLeft;
    machine.hold(results);
    machine.budget.allocate(Math.max(0, coroutine.heldBytes - heldBytes));
    return results;
  } finally {
    machine.frame = frame;
    machine.running = running;
    if (running !== null) running.status = 'running';
    machine.stackLeft = stackLeft;
    machine.site = site;
  }
}

/** Errors in the coroutine are raised in its caller, with the position of the call. */
function wrap(given: Arguments): Results {
  const { machine } = given;
  const coroutine = create(given);
  return native(resumerOf(machine, coroutine), [coroutine]);
}

function resumerOf(machine: Machine, coroutine: Coroutine): LuaFunction {
  return (...values) => {
    try {
      const { stackLeft } = machine;
      machine.passingOn(values);
      const results = resume(machine, coroutine, values);
      machine.stackLeft = stackLeft;
      return results;
    } catch (error) {
      if (!(error instanceof LuaError) || typeof error.value !== 'string') throw error;
      throw new LuaError(machine.locationText() + error.value);
    }
  };
}

function* paused(...values: readonly Value[]): Paused {
  return yield values;
}

export function coroutineLibrary(machine: Machine): Table {
  const library = libraryOf(machine, {
    create,
    wrap,
    resume: (given) => {
      const coroutine = coroutineIn(given);
      const run = () => resume(machine, coroutine, given.values.slice(1));
      return guarded(machine, run, (value) => value);
    },
    status: (given) => coroutineIn(given).status,
    running: () => machine.running ?? undefined,
    yield: (given) => machine.unpaused(paused(...given.values)),
  });
  (library.get('yield') as LuaFunction).pausing = paused;
  return library;
}

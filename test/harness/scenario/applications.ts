/**
 * Lets the client library and other packages take part in a scenario. Nodes get their clock and
 * network as arguments, but applications use those of the process, so these are replaced.
 */
import { syncBuiltinESMExports } from 'node:module';
import net, { type Socket, type TcpNetConnectOpts } from 'node:net';
import timers from 'node:timers/promises';
import { onTestFinished, TestRunner } from 'vitest';
import { replace } from '../sim/guard.js';
import { stream } from '../sim/profile.js';
import { epochMs } from '../sim/sim-clock.js';
import { type Scenario, scenario } from './scenario.js';

/** Node.js takes longer delays as 1 ms. */
const delayMsMax = 2 ** 31 - 1;

class VirtualTimer {
  private starts = 0;

  constructor(
    private readonly scenario: Scenario,
    private readonly run: () => void,
    private readonly delayMs: number,
    private readonly repeats: boolean,
  ) {
    this.refresh();
  }

  refresh(): this {
    const start = ++this.starts;
    const fire = () => {
      if (start !== this.starts) return;
      if (this.repeats) this.refresh();
      this.run();
    };
    this.scenario.scheduler.after(this.delayMs, () => this.scenario.runTimer(fire));
    return this;
  }

  cancel(): void {
    this.starts++;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

function virtualTimers(scenario: Scenario) {
  type Run = (...args: unknown[]) => void;
  const start =
    (repeats: boolean) =>
    (run: Run, ms = 0, ...args: unknown[]) =>
      new VirtualTimer(scenario, () => run(...args), ms >= 1 && ms <= delayMsMax ? ms : 1, repeats);
  const clear = (real: (timer: never) => void) => (timer: unknown) =>
    timer instanceof VirtualTimer ? timer.cancel() : real(timer as never);
  return {
    // Without this mark, the library would revive the leftover timers after the scenario.
    setTimeout: Object.assign(start(false), { [Symbol.for('tgcache.isSimulated')]: true }),
    setInterval: start(true),
    setImmediate: (run: Run, ...args: unknown[]) =>
      new VirtualTimer(scenario, () => run(...args), 0, false),
    clearTimeout: clear(clearTimeout),
    clearInterval: clear(clearInterval),
    clearImmediate: clear(clearImmediate),
  };
}

/** The open connections of the applications. */
const sockets = new Set<Socket>();

/** Makes these connections lose all data without notice, as a NAT does. New ones work. */
export function forgetConnections(): void {
  scenario().story.tell('the connections of the applications are forgotten');
  for (const socket of sockets) {
    socket.write = () => true;
    socket.removeAllListeners('data');
  }
}

/** Makes these connections lose what the nodes send, while commands still arrive. */
export function loseReplies(): void {
  scenario().story.tell('the connections of the applications lose their replies');
  for (const socket of sockets) socket.removeAllListeners('data');
}

/** Breaks these connections, so that both ends notice. */
export function breakConnections(): void {
  scenario().story.tell('the connections of the applications break');
  for (const socket of sockets) socket.destroy(new Error('the connection broke'));
}

/**
 * From now on the timers, clocks, chance and sockets of this process are those of the scenario.
 * That lasts until the end of the test, or of the file if `beforeAll` has called it.
 */
export function hostApplications(): void {
  const { scheduler, network } = scenario();
  const virtual = virtualTimers(scenario());
  const random = stream(1, 0);
  const connect = (options: TcpNetConnectOpts | number, host = '127.0.0.1') => {
    const given = typeof options === 'number' ? { port: options, host } : options;
    const socket = network.connect(given.host === 'localhost' ? { ...given, host } : given);
    sockets.add(socket);
    return socket.once('close', () => sockets.delete(socket));
  };
  const sleep = (ms: number, value: unknown) =>
    new Promise((resolve) => virtual.setTimeout(resolve, ms, value));
  const timeoutSignal = (ms: number) => {
    const controller = new AbortController();
    virtual.setTimeout(() => controller.abort(new DOMException('too late', 'TimeoutError')), ms);
    return controller.signal;
  };
  const values: (readonly [object, string, unknown])[] = [
    ...Object.entries(virtual).map(([name, value]) => [globalThis, name, value] as const),
    [timers, 'setTimeout', sleep],
    [AbortSignal, 'timeout', timeoutSignal],
    [Date, 'now', () => Math.floor(epochMs + scheduler.now)],
    [performance, 'now', () => scheduler.now],
    [Math, 'random', () => random(2 ** 32) / 2 ** 32],
    [net, 'connect', connect],
    [net, 'createConnection', connect],
  ];
  const restore = values.map(([owner, name, value]) => replace({ owner, name }, value));
  syncBuiltinESMExports();
  const undo = () => {
    sockets.clear();
    for (const back of restore.splice(0)) back();
    syncBuiltinESMExports();
  };
  scenario().onEnd(undo);
  if (TestRunner.getCurrentTest() !== undefined) onTestFinished(undo);
}

/**
 * Child processes that read from and write to the connections of clients, so that a node can use
 * more than one core. The node still accepts the connections, and runs all commands.
 */
import { type ChildProcess, fork } from 'node:child_process';
import type { Socket } from 'node:net';
import type { SecureContextOptions } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { version } from '../../version.js';
import { netLimits } from '../limits.js';
import { intoBuffer, ReadBuffer, type Receive } from '../read-into.js';
import type { ClientCertificates, OnReady, ServerTls } from '../tls/server-tls.js';
import { FrameReader, FrameWriter, signals } from './frames.js';
import {
  type Alive,
  aliveIntervalMs,
  type NewConnection,
  type Refused,
  type Warning,
} from './messages.js';
import { RemoteSocket } from './remote-socket.js';

const minuteMs = 60_000;

/**
 * The path of the script that an I/O process runs. Tests load this file as TypeScript, but the
 * process needs compiled code, so they get the script from `dist/`.
 */
const ownProgram = fileURLToPath(
  new URL(
    import.meta.url.endsWith('.ts') ? '../../../dist/src/net/io/io-process.js' : './io-process.js',
    import.meta.url,
  ),
);

export interface IoProcessesOptions {
  readonly count: number;
  readonly logger: { warn(fields: Record<string, unknown>, text: string): void };
  /** The file that the processes run. */
  readonly program?: string;
}

/** A process that is ready, and the connections that it serves. */
class IoProcess {
  readonly sockets = new Map<number, RemoteSocket>();
  private readonly frames: FrameWriter;
  /**
   * Connections that are waiting to be passed to the process, bounded by `maxclients` and
   * `handshakesMax`. Node.js has its own queue for this, but scans all of it for each connection.
   */
  private readonly unpassed = new Map<RemoteSocket, { message: NewConnection; handle: Socket }>();
  private isPassing = false;
  private lastId = 0;

  constructor(private readonly child: ChildProcess) {
    let current: RemoteSocket | undefined;
    const reader = new FrameReader({
      begin: (id, size, sent) => {
        current = this.sockets.get(id);
        if (sent > 0) current?.sent(sent);
        if (size >= signals.end) current?.signal(size);
      },
      data: (bytes) => current?.received(bytes),
    });
    const receive = (bytes: Buffer) => {
      reader.read(bytes);
      if (channel.writableLength > netLimits.ioWaitingBytesMax) channel.pause();
    };
    const pipe = child.stdio[4] as Socket;
    const channel = intoBuffer(pipe, new ReadBuffer(netLimits.ioFramesBytes), receive, {
      allowHalfOpen: false,
    });
    channel.on('drain', () => channel.resume());
    channel.on('error', () => channel.destroy());
    channel.on('close', () => child.kill('SIGKILL'));
    this.frames = new FrameWriter(channel, process.nextTick);
  }

  take(
    accepted: Socket & { readonly _handle?: object | null },
    receive: Receive,
    clientCertificates?: ClientCertificates,
  ): RemoteSocket {
    do this.lastId = (this.lastId + 1) >>> 0;
    while (this.sockets.has(this.lastId));
    const id = this.lastId;
    const socket = new RemoteSocket(id, accepted, this.frames, receive);
    this.sockets.set(id, socket);
    socket.on('close', () => {
      this.sockets.delete(id);
      this.unpassed.delete(socket);
    });
    const message = { id, ...(clientCertificates === undefined ? {} : { clientCertificates }) };
    // Pass the raw handle. Given a Socket, the process would start reading before it is set up.
    this.unpassed.set(socket, { message, handle: accepted._handle as Socket });
    if (!this.isPassing) this.passNext();
    return socket;
  }

  private passNext(): void {
    const [next] = this.unpassed;
    this.isPassing = next !== undefined;
    if (next === undefined) return;
    const [socket, { message, handle }] = next;
    this.unpassed.delete(socket);
    this.child.send(message, handle, (error) => {
      if (error !== null) socket.fail(error.message);
      this.passNext();
    });
  }

  renew(credentials: SecureContextOptions): void {
    this.child.send({ credentials }, () => {});
  }

  /** Disconnects the clients of a process that has ended. */
  ended(): void {
    for (const socket of this.sockets.values()) socket.fail('its I/O process has ended');
  }
}

/**
 * Calls `onSilent` if the process hangs. Its clients would otherwise wait forever, while the node
 * looks healthy to everyone else. We count timer ticks rather than elapsed time, because the node
 * itself may have been paused.
 */
function whenSilent(child: ChildProcess, onSilent: () => void): void {
  let checks = 0;
  const timer = setInterval(() => {
    if (++checks * aliveIntervalMs > netLimits.ioSilenceMsMax) onSilent();
  }, aliveIntervalMs).unref();
  child.on('message', () => {
    checks = 0;
  });
  for (const event of ['exit', 'error']) child.once(event, () => clearInterval(timer));
}

export class IoProcesses {
  /** The CPU time that the processes have reported, including those that have exited. */
  readonly cpuUsage: NodeJS.CpuUsage = { user: 0, system: 0 };
  private readonly children = new Set<ChildProcess>();
  /** The processes that accept connections. */
  private readonly ready = new Map<ChildProcess, IoProcess>();
  /** Connections that have not completed the TLS handshake. */
  private readonly starting = new Set<RemoteSocket>();
  private tls: ServerTls | null = null;
  /** The times at which processes exited during the last minute. */
  private ends: number[] = [];
  private started: Promise<unknown> | null = null;
  private isStopped = false;

  constructor(private readonly options: IoProcessesOptions) {}

  /** Resolves when the processes accept connections, or have failed. May be called again. */
  start(): Promise<unknown> {
    this.started ??= Promise.all(Array.from({ length: this.options.count }, () => this.add()));
    return this.started;
  }

  stop(): void {
    this.isStopped = true;
    for (const child of this.children) child.kill('SIGKILL');
  }

  /** Passes the credentials of the TLS port to the processes, now and when they change. */
  useTls(tls: ServerTls): void {
    this.tls = tls;
    const { credentials } = tls.options;
    const renew = () => {
      for (const each of this.ready.values()) each.renew(credentials.server);
    };
    credentials.onChange(renew);
    renew();
  }

  /**
   * Passes an accepted connection, which must be paused, to the process with the fewest. Returns
   * null if there is no process. The caller then serves the connection itself.
   */
  take(accepted: Socket, receive: Receive): Socket | null {
    return (this.choose()?.take(accepted, receive) as unknown as Socket) ?? null;
  }

  /**
   * Like take(), for a connection that needs a TLS handshake. Returns false if there is no process.
   * Returns true if the connection was passed on, or closed because too many handshakes are
   * running.
   */
  secure(accepted: Socket, tls: ServerTls, onReady: OnReady): boolean {
    const chosen = this.choose();
    if (chosen === null) return false;
    if (this.starting.size >= tls.handshakesMax) {
      accepted.destroy();
      return true;
    }
    // Collect the `TlsFacts`, which may arrive in several pieces.
    let line = '';
    const receive = (bytes: Buffer) => {
      line += bytes.toString('latin1');
      if (!line.endsWith('\n')) return;
      this.starting.delete(socket);
      socket.secured(JSON.parse(Buffer.from(line, 'latin1').toString()));
      onReady(socket as unknown as Socket, null);
    };
    const socket = chosen.take(accepted, receive, tls.options.clientCertificates());
    this.starting.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.starting.delete(socket));
    return true;
  }

  get hasHandshakes(): boolean {
    return this.starting.size > 0;
  }

  closeStarting(): void {
    for (const socket of this.starting) socket.destroy();
  }

  private choose(): IoProcess | null {
    let chosen: IoProcess | null = null;
    for (const each of this.ready.values()) {
      if (chosen === null || each.sockets.size < chosen.sockets.size) chosen = each;
    }
    return chosen;
  }

  private async add(): Promise<void> {
    let child: ChildProcess;
    try {
      child = fork(this.options.program ?? ownProgram, [], {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc', 'pipe'],
        // The process triggers its own garbage collections, which needs `--expose-gc`. Setting
        // `execArgv` also keeps it from inheriting the node's flags, such as those for profiling.
        execArgv: ['--expose-gc'],
      });
    } catch (error) {
      // Starting a process can fail immediately, for example because of a lack of memory.
      this.ended(undefined, String(error));
      return;
    }
    this.children.add(child);
    return new Promise((resolve) => {
      child.once('message', (found) => {
        if (!this.children.has(child)) return;
        if (found === version) this.accept(child);
        else this.refuse(child, String(found));
        resolve();
      });
      const ended = (why: string) => {
        if (this.children.delete(child)) {
          const process = this.ready.get(child);
          this.ready.delete(child);
          child.kill('SIGKILL');
          this.ended(process, why);
        }
        resolve();
      };
      child.on('error', (error) => ended(error.message));
      child.on('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
      whenSilent(child, () => ended('it did not respond'));
    });
  }

  private accept(child: ChildProcess): void {
    const process = new IoProcess(child);
    if (this.tls !== null) process.renew(this.tls.options.credentials.server);
    this.ready.set(child, process);
    child.on('message', (message: Warning | Refused | Alive) => {
      if ('cpuUsage' in message) {
        this.cpuUsage.user += message.cpuUsage.user;
        this.cpuUsage.system += message.cpuUsage.system;
      } else if ('text' in message) this.options.logger.warn(message.fields, message.text);
      else this.tls?.options.refusals.refused(message.reason, message.address);
    });
  }

  /** Kills a process of another version, which can start after the package was upgraded on disk. */
  private refuse(child: ChildProcess, found: string): void {
    this.children.delete(child);
    child.kill('SIGKILL');
    this.options.logger.warn(
      {},
      `this node is running version ${version} but ${found} is installed, so only ` +
        `${this.ready.size} of ${this.options.count} io-processes are in use: restart the node`,
    );
  }

  /** `process` is undefined if it was not ready yet. */
  private ended(process: IoProcess | undefined, why: string): void {
    process?.ended();
    if (this.isStopped) return;
    const nowMs = performance.now();
    this.ends = [...this.ends.filter((ms) => nowMs - ms < minuteMs), nowMs];
    const lost = process?.sockets.size ?? 0;
    const what = `an I/O process exited (${why}), disconnecting ${lost} clients`;
    if (this.ends.length < netLimits.ioProcessEndsMax) {
      this.options.logger.warn({}, `${what}; starting a new one`);
      void this.add();
      return;
    }
    this.options.logger.warn(
      {},
      `${what}; this has happened ${this.ends.length} times in a minute, so it is not ` +
        `replaced, and ${this.ready.size} of ${this.options.count} io-processes are left. If ` +
        'none are left, the node serves clients itself. Fix the cause, then restart the node',
    );
  }
}

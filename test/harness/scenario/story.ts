/** What has happened in a scenario, in order. It is printed when a test fails. */
import type { SimSocket } from '../sim/sim-socket.js';

/** Maximum number of lines that are kept, and of bytes of one write that a line shows. */
const linesMax = 200;
const shownBytesMax = 120;

/** Shows the strings of RESP without their lengths, and line ends as spaces. */
function readable(text: string): string {
  const short = text.replace(/^\*\d+\r\n|\$\d+\r\n/g, '').replaceAll('\r\n', ' ');
  return JSON.stringify(short.trim()).slice(1, -1);
}

export class Story {
  private lines: { readonly atMs: number; readonly text: () => string }[] = [];
  private omitted = 0;

  constructor(private readonly time: { readonly now: number }) {}

  tell(text: string): void {
    this.add(() => text);
  }

  sent({ localPort, remotePort }: SimSocket, bytes: Buffer): void {
    const begin = bytes.toString('latin1', 0, shownBytesMax);
    const more = bytes.length > shownBytesMax ? ` ... (${bytes.length} bytes)` : '';
    this.add(() => `${localPort} -> ${remotePort}  ${readable(begin)}${more}`);
  }

  private add(text: () => string): void {
    this.lines.push({ atMs: this.time.now, text });
    if (this.lines.length < 2 * linesMax) return;
    this.omitted += linesMax;
    this.lines = this.lines.slice(linesMax);
  }

  toString(): string {
    const shown = this.lines.slice(-linesMax);
    const omitted = this.omitted + this.lines.length - shown.length;
    const lines = shown.map(({ atMs, text }) => `${atMs.toFixed(2).padStart(10)} ms  ${text()}`);
    return [...(omitted > 0 ? [`(${omitted} earlier lines)`] : []), ...lines].join('\n');
  }
}

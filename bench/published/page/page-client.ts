/** Replays the commands of one WordPress page, with a client that costs almost nothing. */
import { once } from 'node:events';
import { connect } from 'node:net';

export const password = 'secret';
export const pageKeys = Array.from({ length: 33 }, (_, at) => `wp:${at}`);

/** Latencies in milliseconds. */
export type PageTimes = Readonly<Record<'connect' | 'info' | 'gets' | 'page', number>>;

/** The client sends one command at a time, whose reply must be a line or a string. */
export async function logIn(port: number) {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).setEncoding('latin1');
  await once(socket, 'connect');
  let text = '';
  let pending: { resolve(): void; reject(error: Error): void };
  socket.on('error', (error) => pending.reject(error));
  socket.on('data', (more: string) => {
    text += more;
    if (text[0] === '-') return pending.reject(new Error(text));
    const bodyBytes = text[0] === '$' ? Number.parseInt(text.slice(1, 12), 10) + 2 : 0;
    if (text.length <= text.indexOf('\n') + bodyBytes) return;
    text = '';
    pending.resolve();
  });
  const send = (...words: string[]) =>
    new Promise<void>((resolve, reject) => {
      pending = { resolve, reject };
      const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
      socket.write(`*${words.length}\r\n${parts.join('')}`);
    });
  await send('AUTH', password);
  await send('SELECT', '3');
  return { send, close: () => void socket.end() };
}

export async function renderPage(port: number): Promise<PageTimes> {
  const begun = performance.now();
  const client = await logIn(port);
  const connected = performance.now();
  await client.send('INFO');
  const informed = performance.now();
  for (const key of pageKeys) await client.send('GET', key);
  const ended = performance.now();
  client.close();
  return {
    connect: connected - begun,
    info: informed - connected,
    gets: ended - informed,
    page: ended - begun,
  };
}

/** Replays the commands of one WordPress page, with a client that costs almost nothing. */
import { connect, type Socket } from 'node:net';

export const password = 'secret';
export const pageKeys = Array.from({ length: 33 }, (_, at) => `wp:${at}`);

/** Latencies in milliseconds. */
export type PageTimes = Readonly<Record<'connect' | 'info' | 'gets' | 'page', number>>;

export const dialPage = (port: number): Socket =>
  connect({ port, host: '127.0.0.1', noDelay: true });

/** The client sends one command at a time, whose reply must be a line or a string. */
export async function logIn(socket: Socket, login: readonly string[] = ['AUTH', password]) {
  socket.setEncoding('latin1');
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
  await send(...login);
  await send('SELECT', '3');
  return { send, close: () => void socket.end() };
}

export async function renderPage(dial: () => Socket, login?: string[]): Promise<PageTimes> {
  const begun = performance.now();
  const client = await logIn(dial(), login);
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

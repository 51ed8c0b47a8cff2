import { createServer } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { makeProgram } from '../../../cmd/program.js';
import { formatReply, parseCommands, sendCommands } from '../../../src/admin/client/send.js';

/** Starts a server that answers each command but PING with the next reply, or else hangs up. */
async function serve(...replies: string[]) {
  const received: string[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      const command = bytes
        .toString()
        .split('\r\n')
        .filter((line) => /^[^*$]/.test(line))
        .join(' ');
      if (command === 'PING') return void socket.write('+PONG\r\n');
      received.push(command);
      const reply = replies.shift();
      if (reply === undefined) socket.destroy();
      else socket.write(`${reply}\r\n`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return { received, port: (server.address() as { port: number }).port };
}

async function send(port: number, text: string) {
  const find = () => ({ addresses: [{ host: '127.0.0.1', port }], password: '' });
  let output = '';
  try {
    for await (const reply of sendCommands({ find, isGuess: false }, parseCommands(text))) {
      output += formatReply(reply);
    }
    return { output };
  } catch (error) {
    return { output, error: (error as Error).message };
  }
}

describe('send', () => {
  it('prints replies, and stops at the first error', async () => {
    const { port, received } = await serve('*3\r\n:1\r\n$-1\r\n*1\r\n$1\r\na', '-WRONGTYPE no');
    const result = await send(port, 'one "a b"\r\n\r\ntwo\nthree\n');
    expect(result).toEqual({ output: '1\n\na\n', error: 'WRONGTYPE no' });
    expect(received).toEqual(['one a b', 'two']);
  });

  it.each(['--connect other:7001', '--dir=other', '--help'])(
    "doesn't take a misplaced %s for keys",
    async (option) => {
      const { port, received } = await serve(':1');
      const words = `send --connect 127.0.0.1:${port} del a ${option}`.split(' ');
      const program = await makeProgram('0', true);
      await expect(program.parseAsync(words, { from: 'user' })).rejects.toThrow(
        'before the command',
      );
      expect(received).toEqual([]);
    },
  );

  it('fails if a command inside a transaction has failed', async () => {
    const { port } = await serve('*2\r\n+OK\r\n-ERR inner');
    expect(await send(port, 'exec')).toEqual({ output: 'OK\nERR inner\n', error: 'ERR inner' });
  });

  it('follows redirects, and repeats a command that was refused', async () => {
    const last = await serve('+OK', ':1');
    const next = await serve(`-ASK 5 127.0.0.1:${last.port}`);
    const first = await serve('-TRYAGAIN later', `-MOVED 5 :${next.port}`);
    expect(await send(first.port, 'incr a')).toEqual({ output: '1\n' });
    expect(last.received).toEqual(['ASKING', 'incr a']);
  });

  it.each([
    [[], 'may or may not have been executed'],
    [['-UNCERTAIN leadership was lost'], 'UNCERTAIN'],
  ])('never repeats a command that may have been executed (%#)', async (replies, reason) => {
    const { port, received } = await serve(...replies);
    expect((await send(port, 'incr a')).error).toContain(reason);
    expect(received).toEqual(['incr a']);
  });

  it("doesn't move to a connection that lacks the selected database", async () => {
    const { port, received } = await serve('+OK', '-TRYAGAIN later', '+OK');
    expect((await send(port, 'SELECT 3\nflushdb')).error).toBe('TRYAGAIN later');
    expect(received).toEqual(['SELECT 3', 'flushdb']);
  });

  it.each([
    ['set a b\nauth "hush', 'line 2 has unbalanced quotes'],
    ['set a b\nsubscribe news', "subscribe doesn't have a single reply, so use redis-cli"],
    ['multi\nexec\nMULTI\nset a b', 'MULTI has no EXEC after it, so nothing was sent'],
    [' \n', 'there is no command to send'],
  ])('sends nothing of %j', async (text, error) => {
    const { port, received } = await serve();
    expect([await send(port, text), received]).toEqual([{ output: '', error }, []]);
  });
});

/** Clients that are logged in as a user, and commands and replies as lines of text. */
import { expect } from 'vitest';
import type { Reply, RespPipe } from '../conformance/resp-pipe.js';
import type { TestNode } from './test-node.js';

/** Returns simple replies unchanged, others as text, and arrays in brackets. */
export function plain({ raw, elements }: Reply): string {
  if (elements !== null) return `[${elements.map(plain).join(' ')}]`;
  return raw.startsWith('$') ? raw.replace(/^\$-?\d+\r\n|\r\n$/g, '') : raw.trim();
}

/** Sends commands in one piece. Their arguments are separated by spaces. */
export async function ask(pipe: RespPipe, ...lines: string[]): Promise<string[]> {
  return (await pipe.ask(lines.map((line) => line.split(' ')))).map(plain);
}

/**
 * Gives a user these rules and the password `pw`, and returns a client that is logged in as this
 * user. The default user must be able to do this without a password.
 */
export async function logIn(node: TestNode, name: string, ...rules: string[]): Promise<RespPipe> {
  const pipe = await node.pipe();
  const create = ['ACL SETUSER', name, 'on >pw', ...rules].join(' ');
  expect(await ask(pipe, create, `AUTH ${name} pw`)).toEqual(['+OK', '+OK']);
  return pipe;
}

import { freePorts } from '../../../../src/testing/ports.js';

/** Reserves one port until this process exits. */
export async function freePort(): Promise<number> {
  const [port] = await freePorts(1);
  return port!;
}

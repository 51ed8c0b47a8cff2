/** Lets tests run HAProxy with the configuration that users copy from the manual. */
import { readFileSync } from 'node:fs';

export function readHaproxyConfig(): string {
  const page = readFileSync(new URL('../../../docs/operate/proxies.md', import.meta.url), 'utf8');
  const config = /```haproxy\n(.*?)```/s.exec(page)?.[1];
  if (config === undefined) throw new Error('the page on proxies has no HAProxy configuration');
  return config;
}

/**
 * Serves the web console, whose files are built with the package. The files contain no data of the
 * cluster, so they need no login. The pages request their data as the current user.
 */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { Exchange } from '../exchange.js';
import { HttpError } from '../http-error.js';
import { memberOrigins } from '../member-origins.js';
import type { Route } from '../route.js';

/** When the sources run directly, the files are still in dist, where the build writes them. */
const directory = new URL(
  import.meta.url.endsWith('.ts') ? '../../../../dist/web/' : '../../../../web/',
  import.meta.url,
);

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  txt: 'text/plain; charset=utf-8',
};

interface WebFile {
  readonly type: string;
  readonly bytes: Buffer;
  readonly zipped: Buffer;
}

/** Files are read on first use. */
const files = new Map<string, WebFile>();

/** Reads a file that the build of the console has written. */
export function readWebFile(name: string): Buffer {
  try {
    return readFileSync(new URL(name, directory));
  } catch {
    throw new HttpError(
      404,
      `the console has no file '${name}'; run npm run build to create its files`,
    );
  }
}

function fileOf(name: string): WebFile {
  const known = files.get(name);
  if (known !== undefined) return known;
  const type = types[/^(?:web\/)?[\w-]+(?:\.[\w-]+)*\.(\w+)$/.exec(name)?.[1] ?? ''];
  if (type === undefined) throw new HttpError(404, `the console has no file '${name}'`);
  const bytes = readWebFile(name);
  const file = { type, bytes, zipped: gzipSync(bytes, { level: 9 }) };
  files.set(name, file);
  return file;
}

/**
 * Evaluates Accept-Encoding (RFC 9110, 12.5.3). A weight of 0 refuses an encoding, and a star
 * stands for all others.
 */
function takesGzip(accepted: string): boolean {
  const weights = new Map<string, number>();
  for (const each of accepted.toLowerCase().split(',')) {
    const [name, weight = '1'] = each.split(/;\s*q=/);
    weights.set(name!.trim(), Number(weight));
  }
  return (weights.get('gzip') ?? weights.get('*') ?? 0) > 0;
}

function give({ request, response }: Exchange, name: string, headers: Record<string, string>) {
  const { type, bytes, zipped } = fileOf(name);
  const takesZipped = takesGzip(String(request.headers['accept-encoding'] ?? ''));
  const body = takesZipped ? zipped : bytes;
  response.writeHead(200, {
    'content-type': type,
    'content-length': body.length,
    vary: 'accept-encoding',
    'x-content-type-options': 'nosniff',
    ...(takesZipped ? { 'content-encoding': 'gzip' } : {}),
    ...headers,
  });
  response.end(body);
}

/**
 * Returns the other members' HTTP origins. The page's Content-Security-Policy lists them, so that
 * the console can switch to another node if this one fails. Only users who may see the members get
 * them.
 */
async function otherSites(exchange: Exchange): Promise<readonly string[]> {
  try {
    // Anyone may load the page, but this call tries to log the request in, and throws if it can't.
    await exchange.access.check(exchange.request, exchange.caller, pageRoute);
    return memberOrigins(exchange.server, exchange.request);
  } catch (error) {
    if (error instanceof HttpError) return [];
    throw error;
  }
}

async function givePage(exchange: Exchange): Promise<void> {
  const sources = ["'self'", ...(await otherSites(exchange))].join(' ');
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    `connect-src ${sources}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ];
  give(exchange, 'index.html', {
    'cache-control': 'no-cache',
    'content-security-policy': policy.join('; '),
    'referrer-policy': 'same-origin',
  });
}

const pageRoute: Route = {
  method: 'GET',
  path: '/',
  operation: 'getConsole',
  about: 'The web console.',
  access: 'anyone',
  gives: { type: 'text/html' },
  answers: { 200: 'The page.', 404: 'The web console was not built.' },
  handle: givePage,
};

export const webRoutes: readonly Route[] = [
  pageRoute,
  {
    method: 'GET',
    path: '/web/{file}',
    operation: 'getConsoleFile',
    about: 'A file of the web console.',
    access: 'anyone',
    gives: { type: '*/*' },
    answers: { 200: 'The file.', 404: 'There is no file with this name.' },
    // Each build gives these files new names, so they can be cached forever.
    handle: (exchange) =>
      give(exchange, `web/${exchange.named.file}`, {
        'cache-control': 'max-age=31536000, immutable',
      }),
  },
];

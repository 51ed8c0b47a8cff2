/** HTTP requests of tests. node:http sends paths and headers as they are given. */
import http, {
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type RequestOptions,
} from 'node:http';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Sent extends RequestOptions {
  readonly body?: string | Buffer;
}

/** Sends any token, as the SDKs of Upstash do, unless the test gives a login or `none`. */
function headersOf({ headers: given }: Sent): OutgoingHttpHeaders {
  const { authorization = 'Bearer any', ...headers } = { ...given } as OutgoingHttpHeaders;
  const saysWho = headers.cookie !== undefined || authorization === 'none';
  return saysWho ? headers : { authorization, ...headers };
}

/** Sends one request and returns the whole answer. */
export function exchange({ body, ...options }: Sent): Promise<Answer> {
  const headers = headersOf(options);
  return new Promise((resolve, reject) => {
    const request = http.request({ host: '127.0.0.1', ...options, headers }, async (response) => {
      const parts: Buffer[] = [];
      try {
        for await (const part of response) parts.push(part);
      } catch (error) {
        return reject(error);
      }
      const { statusCode: status = 0, headers } = response;
      resolve({ status, headers, body: Buffer.concat(parts) });
    });
    request.on('error', reject);
    request.end(body);
  });
}

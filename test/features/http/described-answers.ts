/** Compares answers with the OpenAPI document. */
import type { IncomingHttpHeaders } from 'node:http';
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import { expect } from 'vitest';
import type { Schema } from '../../../src/features/http/route.js';
import { openApiOf } from '../../../src/features/http/routes/openapi.js';
import { routes } from './all-routes.js';

export interface GivenAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Clients must accept more fields than the schemas name, but the nodes must not send any. */
function withoutOtherFields(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(withoutOtherFields);
  if (typeof schema !== 'object' || schema === null) return schema;
  const fields = Object.entries(schema).map(([name, value]) => [name, withoutOtherFields(value)]);
  const isClosed = 'properties' in schema && !('additionalProperties' in schema);
  return { ...Object.fromEntries(fields), ...(isClosed ? { additionalProperties: false } : {}) };
}

interface Described {
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

export interface Operation {
  readonly operationId: string;
  readonly responses: Readonly<Record<number, Described>>;
}

const document = openApiOf(routes);
const ajv = new Ajv2020({ strict: false });
const components = withoutOtherFields(document.components) as Schema;
ajv.addSchema({ $id: 'api', components });
const checks = new Map<Schema, ValidateFunction>();

function checkOf(schema: Schema): ValidateFunction {
  const known = checks.get(schema);
  if (known !== undefined) return known;
  const text = JSON.stringify(withoutOtherFields(schema)).replaceAll('"#/comp', '"api#/comp');
  const check = ajv.compile(JSON.parse(text));
  checks.set(schema, check);
  return check;
}

/** Throws if the document does not describe the answer. */
export function expectDescribed(
  operation: Operation,
  { status, headers, text }: GivenAnswer,
): void {
  const described = operation.responses[status];
  expect(described, `${operation.operationId} answers ${status}: ${text}`).toBeDefined();
  const { content = {} } = described!;
  const type = headers['content-type']?.split(';')[0];
  if (Object.keys(content).length === 0) return expect(text).toBe('');
  const body = content[type!] ?? content['*/*'];
  expect(body, `${operation.operationId} answers ${status} with ${type}`).toBeDefined();
  if (type === 'application/json') {
    const check = checkOf(body!.schema);
    const isRight = check(JSON.parse(text));
    expect(isRight, `${operation.operationId}: ${ajv.errorsText(check.errors)}: ${text}`).toBe(
      true,
    );
  }
  if (status !== 401) return;
  expect(headers['www-authenticate']).toMatch(/^Basic /);
  expect(described!.headers).toHaveProperty('WWW-Authenticate');
}

/** All operations of the document. */
export const operations = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({
    path,
    method: method.toUpperCase(),
    operation: operation as Operation,
  })),
);

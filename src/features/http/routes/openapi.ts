/** Builds the OpenAPI document from the table of routes. */
import { sendText } from '../exchange.js';
import {
  type Body,
  namesInPath,
  type Parameter,
  queryParametersOf,
  type Route,
  type Schema,
  shardParameter,
  takesShard,
} from '../route.js';
import { readWebFile } from './web-files.js';

const version = '1';

const text: Schema = { type: 'string' };
const bytes: Schema = { type: 'string', format: 'binary' };
const error: Schema = {
  type: 'object',
  properties: { error: { type: 'string' } },
  required: ['error'],
};

/** The answers that every request can get. Routes say more about some of them. */
const always = {
  400: 'The request is invalid.',
  500: 'The node has a fault, which its log describes.',
  503: 'Not done: the node is busy or cannot serve the request now. Try again.',
} as const;
/** The additional responses of routes that need a user, and of routes that take a body. */
const ofUsers = {
  401: 'Authentication failed.',
  403: 'The user has no permission, or requests from this address or page are refused.',
} as const;
const withBody = {
  408: 'Not done: the body stopped arriving.',
  413: 'Not done: the body is too long.',
} as const;
/** Sent with every 401, except to the console's pages, which ask for the password themselves. */
const askForPassword = {
  'WWW-Authenticate': { description: 'How to send a user and a password.', schema: text },
};

const described = (location: string) => (parameter: Parameter) => {
  const { name, about: description, type, least, most, values } = parameter;
  const schema = { type, minimum: least, maximum: most, enum: values };
  return { name, in: location, description, schema };
};

function schemaOf(type: string): Schema {
  if (type === 'application/json') return {};
  return type.startsWith('text/') ? text : bytes;
}

function bodyOf({ type, schema = schemaOf(type), isOptional }: Body) {
  return { required: isOptional !== true, content: { [type]: { schema } } };
}

function headersOf({ gives }: Route) {
  const named = (gives?.headers ?? []).map(({ name, about: description, type }) => [
    name,
    { description, schema: { type } },
  ]);
  return Object.fromEntries(named);
}

function successOf({ gives = {} }: Route) {
  const { type, shape } = gives;
  const schema = shape === undefined ? {} : { $ref: `#/components/schemas/${shape}` };
  return {
    ...(type === undefined ? {} : { [type]: { schema: schemaOf(type) } }),
    ...(type === undefined || shape !== undefined ? { 'application/json': { schema } } : {}),
  };
}

/** Returns the headers and the content of an answer. */
function answerOf(route: Route, status: number) {
  if (status === 204) return {};
  if (status < 400) {
    const headers = headersOf(route);
    return status === 304 ? { headers } : { headers, content: successOf(route) };
  }
  if (status === route.gives?.alsoFor) return { content: successOf(route) };
  const content = { 'application/json': { schema: error } };
  return status === 401 ? { headers: askForPassword, content } : { content };
}

/** Returns the meaning of 403 for a route that needs permissions. */
function deniedOf({ rights }: Route) {
  if (rights === undefined) return {};
  const names = rights.map((name) => name.replace('|', ' ').toUpperCase());
  return { 403: `The user may not run ${names.join(' and ')}.` };
}

function operationOf(route: Route) {
  const { operation, about, access, answers, body, headers = [] } = route;
  return {
    operationId: operation,
    summary: about,
    security: access === 'anyone' ? [] : [{ basic: [] }, { bearer: [] }, { login: [] }],
    parameters: [
      ...namesInPath(route).map((name) => ({ name, in: 'path', required: true, schema: text })),
      ...(queryParametersOf(route) ?? []).map(described('query')),
      ...(takesShard(route) ? [described('query')(shardParameter)] : []),
      ...headers.map(described('header')),
    ],
    ...(body === undefined ? {} : { requestBody: bodyOf(body) }),
    responses: Object.fromEntries(
      Object.entries({
        ...always,
        ...(access === 'user' ? ofUsers : {}),
        ...(body === undefined ? {} : withBody),
        ...answers,
        ...deniedOf(route),
      }).map(([status, description]) => [
        status,
        { description, ...answerOf(route, Number(status)) },
      ]),
    ),
  };
}

export function openApiOf(routes: readonly Route[]) {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const route of routes) {
    const path = route.path.replace('...}', '}');
    paths[path] ??= {};
    paths[path][route.method.toLowerCase()] = operationOf(route);
  }
  return {
    openapi: '3.1.0',
    info: { title: 'tgcache', version, description: 'The HTTP API of each node.' },
    components: {
      // The build generates this file from the types in shapes/.
      schemas: JSON.parse(readWebFile('schemas.json').toString()),
      securitySchemes: {
        basic: { type: 'http', scheme: 'basic' },
        bearer: { type: 'http', scheme: 'bearer' },
        login: { type: 'apiKey', in: 'cookie', name: 'tgcache-login' },
      },
    },
    paths,
  };
}

/** Creates the route of the document, which describes this route too. */
export function openApiRoute(others: readonly Route[]): Route {
  const route: Route = {
    method: 'GET',
    path: '/v1/openapi.json',
    operation: 'getDescription',
    about: 'This description of the API.',
    access: 'anyone',
    answers: { 200: 'An OpenAPI 3.1 document.', 404: 'The web console was not built.' },
    handle: ({ response }) => {
      document ??= JSON.stringify(openApiOf([...others, route]));
      sendText(response, 200, 'application/json', document);
    },
  };
  let document: string | undefined;
  return route;
}

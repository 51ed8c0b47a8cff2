/** Answers that are sent piece by piece. */

import { expect, it } from 'vitest';
import { startNode } from '../../harness/scenario/index.js';
import { responseTo } from './requests.js';

it.each(['/v1/changes', '/subscribe/news', '/psubscribe/n*', '/v1/export'])(
  '%s asks proxies not to hold the pieces back',
  async (path) => {
    const node = await startNode();
    const headers = { authorization: 'Bearer any' };
    const response = await responseTo(node, path, headers);
    expect([response.statusCode, response.headers['x-accel-buffering']]).toEqual([200, 'no']);
    response.destroy();
  },
);

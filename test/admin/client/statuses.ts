/** The status of three nodes. */
import type { NodeStatus } from '../../../src/admin/client/status.js';

export const follower: NodeStatus = {
  node: 'n1',
  address: '127.0.0.1:7001',
  http: 'h:8001',
  role: 'follower',
  leader: 'n2',
  term: 3,
  commit: 120,
  applied: 118,
  lag: 2,
  keys: 10,
  memory: 2048,
  clients: 1,
  loading: null,
  read: null,
  refusal: null,
};
export const leader: NodeStatus = { ...follower, node: 'n2', role: 'leader', applied: 120, lag: 0 };
export const down: NodeStatus = {
  ...follower,
  node: 'n3',
  role: 'down',
  leader: null,
  term: null,
  commit: null,
  applied: null,
  lag: null,
  keys: null,
  memory: null,
  clients: null,
};

/** Shows the cluster as this node sees it, and the members that are closest to a location. */

import type { ClusterNode } from '../../../group/cluster-node.js';
import { canServe } from '../../../group/nodes.js';
import { formatHostPort } from '../../../net/host-port.js';
import type { Server } from '../../../server/server.js';
import { version } from '../../../version.js';
import { type Exchange, sendJson } from '../exchange.js';
import { HttpError } from '../http-error.js';
import type { Parameter, Route } from '../route.js';
import type { ClosestMember, ClusterMember, ClusterShape } from '../shapes/cluster.js';

function memberOf(node: ClusterNode): ClusterMember {
  const { id, role, connected, zone, location, offset, httpAddress, port } = node;
  const clientAddress = port === 0 ? null : formatHostPort(node);
  const member = { id, role, connected, zone, location, offset, clientAddress, httpAddress };
  const readiness = connected ? node.health?.readiness : undefined;
  return readiness === undefined ? member : { ...member, readiness };
}

/**
 * A leader counts as silent after this many heartbeat intervals, because a heartbeat may be late.
 */
const lateHeartbeats = 4;

function silentLeader({
  report,
  settings,
}: Pick<Server, 'report' | 'settings'>): ClusterShape['silentLeader'] {
  const heard = report.memberStatus()?.heard ?? null;
  const silenceMs = lateHeartbeats * Number(settings.redisValue('heartbeat-interval-ms'));
  return heard === null || heard.msAgo < silenceMs ? null : { node: heard.node, ms: heard.msAgo };
}

function giveCluster({ response, server }: Exchange): void {
  const { group, report } = server;
  const { term, commitIndex, lastApplied } = report.raftNumbers();
  const shape: ClusterShape = {
    node: server.nodeId,
    version,
    leader: group.leader()?.id ?? null,
    silentLeader: silentLeader(server),
    term,
    commitIndex,
    appliedIndex: lastApplied,
    members: group.nodes().map(memberOf),
  };
  sendJson(response, 200, shape);
}

const earthKm = 6371;
const radians = (degrees: number) => (degrees * Math.PI) / 180;

/** Returns the distance along the surface of the earth (haversine formula). */
function distanceKm(
  [latitude, longitude]: Coordinates,
  [toLatitude, toLongitude]: Coordinates,
): number {
  const [from, to] = [radians(latitude), radians(toLatitude)];
  const half = (degrees: number) => Math.sin(radians(degrees) / 2) ** 2;
  const share =
    half(toLatitude - latitude) + Math.cos(from) * Math.cos(to) * half(toLongitude - longitude);
  return 2 * earthKm * Math.asin(Math.min(1, Math.sqrt(share)));
}

type Coordinates = readonly [latitude: number, longitude: number];

function degreesIn(text: string, degreesMax: number): number {
  const value = /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (Math.abs(value) <= degreesMax) return value;
  throw new HttpError(
    400,
    `'${text.slice(0, 50)}' must be degrees from -${degreesMax} to ${degreesMax}`,
  );
}

function giveClosest(exchange: Exchange): void {
  const { named, response, server } = exchange;
  const here: Coordinates = [degreesIn(String(named.lat), 90), degreesIn(String(named.lon), 180)];
  const rows: ClosestMember[] = server.group.nodes().flatMap((node) => {
    if (!canServe(node)) return [];
    const { id, zone, location, clientAddress, httpAddress } = memberOf(node);
    const there = location?.split(',').map(Number) as Coordinates | undefined;
    const km = there === undefined ? null : Math.round(distanceKm(here, there) * 10) / 10;
    return [{ id, zone, km, clientAddress, httpAddress }];
  });
  const far = Number.POSITIVE_INFINITY;
  sendJson(
    response,
    200,
    rows.sort((a, b) => (a.km ?? far) - (b.km ?? far)),
  );
}

const degrees = (name: string, about: string): Parameter => ({ name, about, type: 'string' });

export const clusterRoutes: readonly Route[] = [
  {
    method: 'GET',
    path: '/v1/cluster',
    operation: 'getCluster',
    allowsProvisional: true,
    gives: { shape: 'ClusterShape' },
    about: 'Members, roles, log indexes and addresses, as this node knows them.',
    access: 'user',
    rights: ['cluster|nodes'],
    parameters: [],
    answers: {
      200: 'The cluster.',
    },
    handle: giveCluster,
  },
  {
    method: 'GET',
    path: '/closest/{lat}/{lon}',
    operation: 'listClosestMembers',
    allowsProvisional: true,
    gives: { shape: 'ClosestMembers' },
    about: 'Reachable members, the nearest first. Members without a location come last.',
    access: 'user',
    rights: ['cluster|nodes'],
    parameters: [degrees('lat', 'Degrees north.'), degrees('lon', 'Degrees east.')],
    answers: {
      200: 'The members.',
      400: 'The latitude or longitude is invalid.',
    },
    handle: giveClosest,
  },
];

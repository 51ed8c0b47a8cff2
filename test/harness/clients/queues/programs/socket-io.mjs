/**
 * Servers of Socket.IO that pass messages on through a stream. A job is a message to all clients,
 * and a worker is a server with one client.
 */
import { createServer } from 'node:http';
import { createAdapter } from '@socket.io/redis-streams-adapter';
import { Redis } from 'ioredis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { produce, report, role, runJob, server } from './job.mjs';

const redis = new Redis(server);
redis.on('error', report);
const http = createServer();
const sockets = new Server(http, { adapter: createAdapter(redis) });

if (role === 'worker') {
  http.listen(0, '127.0.0.1', () => {
    io(`http://127.0.0.1:${http.address().port}`).on('job', runJob);
  });
} else {
  // Socket.IO does not report whether a message was added to the stream.
  let added = Promise.resolve();
  const { xadd } = redis;
  redis.xadd = (...words) => {
    added = xadd.apply(redis, words);
    return added;
  };
  await produce((job) => {
    sockets.emit('job', job);
    return added;
  });
}

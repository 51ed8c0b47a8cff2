/** The features of a node, one on each line. This is the only file that names them all. */
export { backups } from './backups/feature.js';
export { changes } from './changes/feature.js';
export { exporting } from './exporting/feature.js';
export { http } from './http/feature.js';
export { inspection } from './inspection/feature.js';
export { links } from './links/feature.js';
export { relays } from './relays/feature.js';
export { search } from './search/feature.js';
export { shardBackups } from './shard-backups/feature.js';
export { shards } from './shards/feature.js';
export { verify } from './verify/feature.js';
export { waiting } from './waiting/feature.js';

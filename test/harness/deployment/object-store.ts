/** An S3 server in a sandbox, whose bucket is the folder store/bucket there. */
import { needs, newRclone } from '../processes/tools.js';
import type { Sandbox } from './sandbox.js';

/** These define the remote `store` of rclone. */
export const storeVariables = {
  RCLONE_CONFIG_STORE_TYPE: 's3',
  RCLONE_CONFIG_STORE_PROVIDER: 'Other',
  RCLONE_CONFIG_STORE_ENDPOINT: 'http://127.0.0.1:9000',
  RCLONE_CONFIG_STORE_ENV_AUTH: 'false',
  RCLONE_CONFIG_STORE_ACCESS_KEY_ID: 'test-id',
  RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: 'test-key',
  RCLONE_RETRIES: '1',
  RCLONE_LOW_LEVEL_RETRIES: '1',
};

export async function startStore(box: Sandbox, port = 9000, ...flags: string[]): Promise<void> {
  needs('rclone', 'an S3 server');
  await box.run('mkdir -p store/bucket');
  await box.start(`store-${port}`, [
    `'${newRclone}' serve s3 ./store --addr 127.0.0.1:${port} --auth-key test-id,test-key`,
    '--dir-cache-time 0',
    ...flags,
  ]);
  const endpoint = { RCLONE_CONFIG_STORE_ENDPOINT: `http://127.0.0.1:${port}` };
  await box.until('rclone lsf store:bucket', { ...storeVariables, ...endpoint });
}

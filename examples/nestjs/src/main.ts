import { CacheModule } from '@nestjs/cache-manager';
import { Logger, Module, type OnApplicationShutdown } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Keyv } from 'keyv';
import { connect, keyvStore } from 'tgcache-client';
import { Database } from './database.js';
import { ProductsController } from './products.js';

const servers = (process.env.SERVERS ?? 'redis://127.0.0.1:7001').split(',');
const client = await connect({ servers, waitForCluster: false });
const keyv = new Keyv(keyvStore(client, { guardFills: true }));
keyv.on('error', (error: Error) => Logger.warn(error.message, 'Cache'));

@Module({
  imports: [CacheModule.register({ stores: [keyv], ttl: 600_000 })],
  controllers: [ProductsController],
  providers: [Database],
})
class AppModule implements OnApplicationShutdown {
  async onApplicationShutdown(): Promise<void> {
    await keyv.disconnect();
    await client.close();
  }
}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3001, '127.0.0.1');

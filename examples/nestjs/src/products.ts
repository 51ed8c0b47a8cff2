import { CACHE_MANAGER, CacheInterceptor } from '@nestjs/cache-manager';
import { Body, Controller, Get, Inject, Param, ParseIntPipe, Put, UseInterceptors } from '@nestjs/common';
import type { Cache } from 'cache-manager';
import { Database, type Product } from './database.js';

@Controller('products')
export class ProductsController {
  constructor(
    @Inject(CACHE_MANAGER) private readonly cache: Cache,
    private readonly db: Database,
  ) {}

  /** The interceptor caches the response under its URL. */
  @Get(':id')
  @UseInterceptors(CacheInterceptor)
  product(@Param('id', ParseIntPipe) id: number): Promise<Product> {
    return this.db.find(id);
  }

  @Get(':id/price')
  price(@Param('id', ParseIntPipe) id: number): Promise<number> {
    return this.cache.wrap(`price:${id}`, async () => (await this.db.find(id)).price);
  }

  /** Changes the row first, and then deletes all keys that depend on it. */
  @Put(':id')
  async save(@Param('id', ParseIntPipe) id: number, @Body('price', ParseIntPipe) price: number): Promise<void> {
    await this.db.save({ id, price });
    await this.cache.mdel([`/products/${id}`, `price:${id}`]);
  }
}

import { randomUUID } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { Injectable, NotFoundException } from '@nestjs/common';

export interface Product {
  readonly id: number;
  readonly price: number;
}

/** Stands for your database. Each row is a file, which all instances share. */
@Injectable()
export class Database {
  async find(id: number): Promise<Product> {
    try {
      return JSON.parse(await readFile(`rows/${id}.json`, 'utf8'));
    } catch (error) {
      throw (error as NodeJS.ErrnoException).code === 'ENOENT' ? new NotFoundException() : error;
    }
  }

  async save(product: Product): Promise<void> {
    const draft = `rows/${randomUUID()}`;
    await mkdir('rows', { recursive: true });
    await writeFile(draft, JSON.stringify(product));
    await rename(draft, `rows/${product.id}.json`);
  }
}

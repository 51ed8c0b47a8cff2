/** One instance of a shop, whose cache follows its database. */
import express from 'express';
import pg from 'pg';
import { connect, nearCache, postgres } from 'tgcache';

const { PORT = '3001', TGCACHE = 'redis://127.0.0.1:7001', DATABASE_URL } = process.env;
if (!DATABASE_URL) throw new Error('set DATABASE_URL to an empty database');

const pool = new pg.Pool({ connectionString: DATABASE_URL });
pool.on('error', (error) => console.warn('database:', error.message));
const query = async (text, ...values) => (await pool.query(text, values)).rows;

// The lock lets several instances start at once.
await pool.query(`SELECT pg_advisory_xact_lock(1);
  CREATE TABLE IF NOT EXISTS products (id integer PRIMARY KEY, name text, cents integer NOT NULL);
  INSERT INTO products VALUES (1, 'lamp', 400), (2, 'chair', 900) ON CONFLICT DO NOTHING`);
const source = postgres(pool);
await source.install();
await source.watch('products', { prefix: 'shop:', keys: ['product:{id}'], tags: ['lists'] });

const client = await connect({ servers: TGCACHE.split(',') });
const cache = nearCache(client, { prefix: 'shop:', ttl: '1h', missTtl: '1m', source });
cache.on('error', (error) => console.warn('cache:', error.message));

const app = express();
app.use(express.json());

// The triggers spell an id without leading zeros, so the keys must do the same.
app.param('id', (_, response, next, id) =>
  /^[1-9]\d{0,8}$/.test(id) ? next() : response.sendStatus(404),
);

app.get('/products', async (_, response) => {
  const load = () => query('SELECT * FROM products ORDER BY id');
  response.json(await cache.getOrLoad('list', load, { tags: ['lists'] }));
});

app.get('/products/:id', async ({ params: { id } }, response) => {
  const load = async () => (await query('SELECT * FROM products WHERE id = $1', id))[0];
  const product = await cache.getOrLoad(`product:${id}`, load);
  return product ? response.json(product) : response.sendStatus(404);
});

app.put('/products/:id', async ({ params: { id }, body }, response) => {
  if (!Number.isInteger(body?.cents)) return response.status(400).send('cents must be an integer');
  const text = 'UPDATE products SET cents = $2 WHERE id = $1 RETURNING *';
  const [product] = await query(text, id, body.cents);
  return product ? response.json(product) : response.sendStatus(404);
});

app.get('/stats', (_, response) => response.json(cache.stats));

app.listen(Number(PORT), '127.0.0.1', () => console.log(`http://127.0.0.1:${PORT}`));

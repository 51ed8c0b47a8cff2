/** One instance of a shop, which keeps its prices in memory. */
import express from 'express';
import { connect, nearCache } from 'tgcache';

const { PORT = '3001', TGCACHE = 'redis://127.0.0.1:7001' } = process.env;

const client = await connect({ servers: TGCACHE.split(',') });
const prices = nearCache(client, { prefix: 'price:', ttl: '1h', backgroundStore: true });

/** Represents the database of the shop. */
async function findPrice(product) {
  return { product, cents: 100 * product.length };
}

const app = express();
app.use(express.json());

app.get('/prices/:product', async ({ params: { product } }, response) => {
  response.json(await prices.getOrLoad(product, () => findPrice(product)));
});

app.put('/prices/:product', async ({ params: { product }, body }, response) => {
  await prices.set(product, { product, cents: Number(body.cents) });
  response.sendStatus(204);
});

app.get('/stats', (_, response) => response.json(prices.stats));

app.listen(Number(PORT), '127.0.0.1', () => console.log(`http://127.0.0.1:${PORT}`));

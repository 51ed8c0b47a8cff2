/** Answers a question from the cache if the same user has asked a similar one. */
import { createHash, randomUUID } from 'node:crypto';
import { connect } from 'tgcache';

const { TGCACHE = 'redis://127.0.0.1:7001' } = process.env;
const client = await connect({ servers: TGCACHE.split(',') });
const dimensions = 256;
/** The cosine distance up to which two questions count as the same. It depends on the model. */
const radius = 0.3;

const vector = { ALGORITHM: 'FLAT', TYPE: 'FLOAT32', DIM: dimensions, DISTANCE_METRIC: 'COSINE' };
const schema = {
  user: { type: 'TAG', CASESENSITIVE: true },
  meaning: { type: 'VECTOR', ...vector },
};
await client.ft.create('answers', schema, { PREFIX: 'demo-answer:' }).catch((error) => {
  if (error.message !== 'Index already exists') throw error;
});

await answer('ann', 'How do I reset my password?');
await answer('ann', 'how can I reset my password');
await answer('ann', 'Where is my order?');
await answer('bob', 'Where is my order?');

await client.ft.dropIndex('answers', { DD: true });
await client.close();

async function answer(user, question) {
  const meaning = embed(question);
  const { documents } = await client.ft.search(
    'answers',
    '@user:{$user}=>[KNN 1 @meaning $meaning AS distance]',
    { PARAMS: { user, meaning }, RETURN: ['text', 'distance'] },
  );
  const nearest = documents[0]?.value;
  if (nearest !== undefined && Number(nearest.distance) <= radius) {
    console.log(`cache: ${user} asks "${question}", and gets ${nearest.text}`);
    return nearest.text;
  }
  console.log(`model: ${user} asks "${question}"`);
  const text = askModel(question);
  const key = `demo-answer:${randomUUID()}`;
  await client.multi().hSet(key, { user, meaning, text }).expire(key, 3600).exec();
  return text;
}

function askModel(question) {
  return `the answer to "${question}"`;
}

function embed(text) {
  const numbers = new Float32Array(dimensions);
  const letters = text.toLowerCase();
  for (let at = 0; at + 3 <= letters.length; at++) {
    const [place] = createHash('sha256').update(letters.slice(at, at + 3)).digest();
    numbers[place]++;
  }
  return Buffer.from(numbers.buffer);
}

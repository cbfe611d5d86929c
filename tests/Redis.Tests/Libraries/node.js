// Unmodified libraries for Node, with their default options, on the two nodes whose addresses are the arguments.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { createClient } = require('redis');
const Redis = require('ioredis');
const { Keyv } = require('keyv');
const KeyvRedis = require('@keyv/redis').default;
const { RateLimiterRedis } = require('rate-limiter-flexible');
const Redlock = require('redlock');
const { RedisStore: SessionStore } = require('connect-redis');
const { RedisStore: LimitStore } = require('rate-limit-redis');
const { Mutex, Semaphore } = require('redis-semaphore');
const { Server } = require('socket.io');
const { createAdapter, createShardedAdapter } = require('@socket.io/redis-adapter');

const urls = process.argv.slice(2).map(address => `redis://${address}/1`);
const [a, b] = urls.map(url => new Redis(url));

async function nodeRedis() {
  const redis = await createClient({ url: urls[0] }).connect();
  assert.deepEqual(await redis.multi().incr('a').zAdd('b', { score: 1.5, value: 'x' }).exec(), [1, 1]);
  assert.deepEqual(await redis.zRangeWithScores('b', 0, -1), [{ value: 'x', score: 1.5 }]);
  const keys = [];
  for await (const page of redis.scanIterator({ COUNT: 1 })) keys.push(...page);
  assert.deepEqual(keys, ['a', 'b']);
  await redis.watch('a');
  await b.incr('a');
  await assert.rejects(redis.multi().del('a').exec(), /watched keys/);
}

async function ioredis() {
  const subscriber = b.duplicate();
  await subscriber.subscribe('news');
  const received = once(subscriber, 'message');
  assert.deepEqual(await a.pipeline().sadd('s', 'x').publish('news', 'hello').exec(), [[null, 1], [null, 1]]);
  assert.deepEqual(await received, ['news', 'hello']);
}

async function keyv() {
  const store = new Keyv(new KeyvRedis(urls[0]));
  await store.setMany([{ key: 'one', value: 1 }, { key: 'two', value: 2, ttl: 3600000 }]);
  assert.deepEqual(await store.getMany(['one', 'two']), [1, 2]);
  const many = Array.from({ length: 300 }, (_, i) => `k${i}`);
  await store.setMany(many.map(key => ({ key, value: key })));
  assert.deepEqual(await store.getMany(many), many);
  await store.deleteMany(many);
  assert.equal(await store.has('k299'), false);
  await store.clear();
  assert.equal(await store.has('two'), false);
}

async function rateLimiter() {
  const limiters = [a, b].map(storeClient => new RateLimiterRedis({ storeClient, points: 30, duration: 3600 }));
  const tries = await Promise.allSettled(Array.from({ length: 50 }, (_, i) => limiters[i % 2].consume('user')));
  assert.equal(tries.filter(one => one.status === 'fulfilled').length, 30);
}

async function redlock() {
  const [mine, yours] = [a, b].map(client => new Redlock([client], { retryCount: 0 }));
  const lock = await (await mine.lock('job', 3600000)).extend(7200000);
  await assert.rejects(yours.lock('job', 3600000));
  await lock.unlock();
  await yours.lock('job', 3600000);
}

async function sessions() {
  const store = new SessionStore({ client: await createClient({ url: urls[0] }).connect() });
  await store.set('id', { cookie: {}, user: 'ada' });
  await store.touch('id', { cookie: {} });
  assert.deepEqual((await store.all()).map(session => session.user), ['ada']);
  await store.destroy('id');
  assert.equal(await store.length(), 0);
}

async function expressLimit() {
  const stores = [a, b].map(client => new LimitStore({ sendCommand: (...words) => client.call(...words) }));
  for (const store of stores) await store.init({ windowMs: 3600000 });
  await Promise.all(Array.from({ length: 20 }, (_, i) => stores[i % 2].increment('user')));
  assert.equal((await stores[0].get('user')).totalHits, 20);
}

async function semaphore() {
  const how = { acquireAttemptsLimit: 1, lockTimeout: 3600000 };
  for (const make of [client => new Mutex(client, 'm', how), client => new Semaphore(client, 's', 1, how)]) {
    const [mine, yours] = [a, b].map(make);
    await mine.acquire();
    assert.equal(await yours.tryAcquire(), false);
    await mine.release();
    assert.equal(await yours.tryAcquire(), true);
  }
}

async function socketIo() {
  for (const adapter of [createAdapter, createShardedAdapter]) {
    const subscribers = await Promise.all(urls.map(url => createClient({ url }).connect()));
    const publishers = await Promise.all(urls.map(url => createClient({ url }).connect()));
    const [near, far] = [0, 1].map(i => new Server({ adapter: adapter(publishers[i], subscribers[i]) }));
    await Promise.all(subscribers.map(subscriber => subscriber.ping())); // follows their subscriptions
    far.on('ask', answer => answer('far'));
    assert.deepEqual(await near.serverSideEmitWithAck('ask'), ['far']);
  }
}

(async () => {
  const checks = [nodeRedis, ioredis, keyv, rateLimiter, redlock, sessions, expressLimit, semaphore, socketIo];
  for (const check of checks) await check();
  process.stdout.write('done', () => process.exit());
})();

// Runs ioredis against a node. Usage: ioredis.cjs URL PROTOCOL
const { deepStrictEqual: expect, ok, rejects } = require('node:assert');
const { once } = require('node:events');
const Redis = require('ioredis');

const [url, protocol] = process.argv.slice(2);
const connect = () => new Redis(url, { protocol: Number(protocol) });
const client = connect();
const binary = Buffer.from([0, 255, 13, 10]);

const checks = {
  async strings(key) {
    expect(await client.get(key), null);
    expect(await client.set(key, binary), 'OK');
    expect(await client.set(key, 'other', 'NX'), null);
    expect(await client.getdelBuffer(key), binary);
    expect(await client.incrby(key, 5), 5);
    expect(await client.mget(key, `${key}:missing`), ['5', null]);
  },

  async hashes(key) {
    expect(await client.hset(key, { name: 'Zoë', city: 'Oslo' }), 2);
    expect(await client.hincrby(key, 'visits', 2), 2);
    expect({ ...await client.hgetall(key) }, { name: 'Zoë', city: 'Oslo', visits: '2' });
    await rejects(client.get(key), /WRONGTYPE/);
  },

  async expiry(key) {
    await client.set(key, 'v', 'EX', 1000);
    const ttl = await client.ttl(key);
    ok(ttl > 900 && ttl <= 1000, `The TTL is ${ttl}.`);
    expect([await client.persist(key), await client.ttl(key)], [1, -1]);
    expect([await client.pexpireat(key, 1), await client.exists(key)], [1, 0]);
  },

  async pipeline(key) {
    const numbers = [...Array(100).keys()];
    const replies = await client.pipeline(numbers.map(number => ['incr', `${key}:${number % 2}`])).exec();
    expect(replies, numbers.map(number => [null, Math.floor(number / 2) + 1]));
  },

  async transaction(key) {
    expect(await client.multi().incr(key).expire(key, 1000).exec(), [[null, 1], [null, 1]]);
    const other = connect();
    await client.watch(key);
    await other.set(key, 'changed');
    await other.quit();
    expect(await client.multi().set(key, 'lost').exec(), null);
    expect(await client.get(key), 'changed');
  },

  async script(key) {
    client.defineCommand('add', { numberOfKeys: 1, lua: "return {redis.call('INCRBY', KEYS[1], ARGV[1]), redis.call('GET', KEYS[1])}" });
    expect([await client.add(key, 3), await client.add(key, 4)], [[3, '3'], [7, '7']]);
  },

  async scan(key) {
    const keys = [...Array(25).keys()].map(number => `${key}:${number}`);
    await client.mset(keys.flatMap(each => [each, 'v']));
    expect(new Set((await client.scanStream({ match: `${key}:*`, count: 10 }).toArray()).flat()), new Set(keys));
  },

  async pubsub(channel) {
    const subscriber = connect();
    const message = once(subscriber, 'message');
    await subscriber.subscribe(channel);
    expect(await client.publish(channel, 'hello'), 1);
    expect(await message, [channel, 'hello']);
    await subscriber.quit();
  },
};

(async () => {
  for (const [name, check] of Object.entries(checks)) {
    await check(`node${protocol}:${name}`);
    console.log(name);
  }

  // The client falls back to RESP2 silently, so check which protocol it used.
  ok((await client.client('INFO')).includes(` resp=${protocol}`));
  await client.quit();
})();

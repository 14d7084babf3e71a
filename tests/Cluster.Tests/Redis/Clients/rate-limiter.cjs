// Sends concurrent requests through rate-limiter-flexible until its limit is exhausted. Usage: rate-limiter.cjs URL LIMIT
// It prints "running" after a quarter of the limit, and holds back the second half until its standard input closes.
const { once } = require('node:events');
const Redis = require('ioredis');
const { RateLimiterRedis } = require('rate-limiter-flexible');

const [url, limit] = [process.argv[2], Number(process.argv[3])];
const client = new Redis(url).on('error', () => {});
const limiter = new RateLimiterRedis({ storeClient: client, points: limit, duration: 3600 });
const released = once(process.stdin.resume(), 'end');
let admitted = 0;

async function work() {
  for (let rejected = 0; rejected < 10;) {
    if (admitted >= limit / 2) await released;
    try {
      await limiter.consume('user');
      if (++admitted === limit / 4) console.log('running');
    } catch (reason) {
      if (reason instanceof Error) console.error(reason.message);
      else rejected++;
    }
  }
}

Promise.all(Array.from({ length: 4 }, work)).then(async () => {
  console.log(admitted);
  await client.quit();
});

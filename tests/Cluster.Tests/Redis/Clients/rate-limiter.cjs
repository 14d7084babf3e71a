// Exhausts the limit of one user after another with concurrent requests through rate-limiter-flexible.
// Usage: rate-limiter.cjs URL LIMIT CONCURRENCY
// It prints the number of admitted requests for each user, and stops two users after its standard input closes.
const Redis = require('ioredis');
const { RateLimiterRedis } = require('rate-limiter-flexible');

const [url, limit, concurrency] = process.argv.slice(2);
const client = new Redis(url).on('error', () => {});
const limiter = new RateLimiterRedis({ storeClient: client, points: Number(limit), duration: 3600 });

async function consumeUntilRejected(user) {
  for (let admitted = 0; ;) {
    try {
      await limiter.consume(user);
      admitted++;
    } catch (reason) {
      // An Error is a failed command. Anything else is the limiter's rejection.
      if (!(reason instanceof Error)) return admitted;
    }
  }
}

(async () => {
  let [user, last] = [0, Infinity];
  process.stdin.resume().on('end', () => last = user + 2);
  for (; user <= last; user++) {
    const admitted = await Promise.all(Array.from({ length: Number(concurrency) }, () => consumeUntilRejected(`user${user}`)));
    console.log(admitted.reduce((sum, count) => sum + count));
  }

  await client.quit();
})();

// Runs BullMQ's housekeeping on a large backlog in an empty database. Usage: bullmq-backlog.cjs PORT JOBS
// BacklogTests.cs describes the output.
const assert = require('node:assert/strict');
const { createHash } = require('node:crypto');
const { setTimeout: pause } = require('node:timers/promises');
const { FlowProducer, Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [port, size] = process.argv.slice(2).map(Number);
const connection = { host: '127.0.0.1', port };
const queue = new Queue('backlog', { connection });
const waitLimitMilliseconds = 600_000;

// The data of each job that has neither completed nor been removed, by job ID.
const pending = new Map();
let workerErrors = [];

const scaled = count => Math.ceil(count * Math.min(1, size / 10_000));
const times = (count, create) => Array.from({ length: count }, (_, number) => create(number));
const text = (number, bytes) => createHash('shake128', { outputLength: bytes / 2 }).update(`${number}`).digest('hex');

async function until(description, condition) {
  const deadline = Date.now() + waitLimitMilliseconds;
  while (workerErrors.length === 0 && !(await condition())) {
    assert.ok(Date.now() < deadline, `Timed out waiting until ${description}.`);
    await pause(50);
  }
  assert.ifError(workerErrors[0]);
}

async function add(count, { name = 'plain', bytes = 32, ...opts } = {}) {
  const jobs = await queue.addBulk(times(count, number => ({ name, data: text(number, bytes), opts })));
  for (const job of jobs) pending.set(job.id, job.data);
  return jobs.map(job => job.id);
}

async function withWorker(processor, options, use) {
  const worker = new Worker(queue.name, processor, { connection, concurrency: scaled(50), stalledInterval: 1000, ...options });
  worker.on('error', error => {
    // A worker retries by itself after the errors that a node failure can cause.
    if (/TRYAGAIN|UNCERTAIN|NOREPLICAS/.test(error.message)) console.log(`warning: ${error.message}`);
    else workerErrors.push(error);
  });
  try {
    await use(worker);
  } finally {
    await worker.close(workerErrors.length > 0);
  }
}

// Runs a worker until it has made the given number of attempts.
async function work(count, options = {}, onHalfway = () => {}) {
  let attempts = 0;
  const run = async job => {
    if (job.name === 'failing' && job.attemptsMade < 2) throw new Error('The first two attempts fail.');
  };
  await withWorker(run, options, worker => {
    const countAttempt = () => {
      attempts++;
      if (attempts === Math.ceil(count / 2)) onHalfway();
      if (attempts === count) worker.pause(true);
    };
    worker.on('completed', job => {
      pending.delete(job.id);
      countAttempt();
    });
    worker.on('failed', (job, error) => {
      if (job.name !== 'failing') workerErrors.push(error);
      countAttempt();
    });
    return until(`the worker has made ${count} attempts`, () => attempts >= count);
  });
}

async function assertOnlyPendingJobsWait() {
  const counts = await queue.getJobCounts('wait', 'active', 'delayed', 'failed');
  assert.deepEqual(counts, { wait: pending.size, active: 0, delayed: 0, failed: 0 });
}

const steps = {
  async enqueue() {
    await add(size);
    assert.equal(pending.size, size);
  },

  async process() {
    await work(scaled(2000), {}, () => console.log('halfway'));
    assert.equal(await queue.getCompletedCount(), size - pending.size);
  },

  async delay() {
    await add(scaled(1000), { bytes: 9000, delay: 1 });
    const [last] = await queue.getJobs('delayed', 0, 0, false);
    await until('all delayed jobs are due', () => Date.now() > last.timestamp + last.delay);
    await work(5);
  },

  async stall() {
    let abandoned;
    await withWorker(null, { lockDuration: 1000 }, async worker => {
      abandoned = await Promise.all(times(scaled(600), number => worker.getNextJob(`token-${number}`, { block: false })));
    });
    await withWorker(null, {}, async worker => {
      await worker.startStalledCheckTimer();
      await until('the stalled jobs are waiting again', async () => (await queue.getActiveCount()) === 0);
    });
    await work(abandoned.length);
    assert.equal(abandoned.filter(job => pending.has(job.id)).length, 0, 'Some stalled jobs did not run.');
  },

  async retry() {
    const ids = await add(scaled(1000), { name: 'failing', attempts: 2, lifo: true });
    await work(2 * ids.length);
    // Concurrent attempts can finish out of order, which leaves a few second attempts at the head of the queue.
    await work(scaled(200));
    assert.equal(await queue.getFailedCount(), ids.length);
    await queue.retryJobs();
  },

  async expire() {
    const old = new Set(await queue.getRanges(['completed'], 0, -1));
    const [newest] = await queue.getCompleted(0, 0);
    await until('the completed jobs have expired', () => Date.now() > newest.finishedOn + 1000);
    await work(5, { concurrency: 1, removeOnComplete: { age: 1, count: 1000 } });
    const kept = await queue.getRanges(['completed'], 0, -1);
    assert.equal(kept.filter(id => old.has(id)).length, 0, 'Some expired jobs were kept.');
  },

  async clean() {
    const count = Math.ceil(size / 10);
    const removed = await queue.clean(0, count, 'wait');
    for (const id of removed) pending.delete(id);
    assert.equal(removed.length, count);
  },

  async flow() {
    const children = times(scaled(1100), number => ({ name: 'child', queueName: queue.name, data: text(number, 32) }));
    const flow = await new FlowProducer({ connection }).add({ name: 'parent', queueName: queue.name, children });
    for (const { job } of flow.children) pending.set(job.id, job.data);
    assert.equal((await flow.job.getDependenciesCount()).unprocessed, children.length);
  },

  async refill() {
    await add(Math.max(0, size - pending.size));
  },

  async list() {
    const jobs = await queue.getJobs('wait');
    const listed = new Map(jobs.map(job => [job.id, job.data]));
    assert.equal([...pending].filter(([id, data]) => listed.get(id) !== data).length, 0, 'Some jobs are missing or changed.');
  },

  async drain() {
    await queue.drain();
    pending.clear();
  },

  async obliterate() {
    await add(scaled(2500));
    await queue.obliterate();
    pending.clear();
    for await (const keys of new Redis(connection).scanStream({ match: 'bull:backlog:*', count: 1000 })) assert.deepEqual(keys, []);
  },
};

async function main() {
  for (const [name, step] of Object.entries(steps)) {
    const started = performance.now();
    let outcome = 'ok';
    workerErrors = [];
    try {
      await step();
      await assertOnlyPendingJobsWait();
    } catch (error) {
      outcome = `FAILED\n${error.stack.slice(0, 2000)}`;
      process.exitCode = 1;
    }
    console.log(`step ${name}: ${((performance.now() - started) / 1000).toFixed(1)} s, ${outcome}`);
  }
  process.exit();
}

main();

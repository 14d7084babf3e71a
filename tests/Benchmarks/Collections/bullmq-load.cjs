// Adds and processes empty BullMQ jobs, and prints their rate and latency as JSON. Usage: bullmq-load.cjs SECONDS RATE PORT...
// With a rate of 0, each completed job is replaced at once.
const { setTimeout: delay } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const [seconds, rate, ...ports] = process.argv.slice(2).map(Number);
const concurrency = 64;
const connections = ports.map(port => ({ host: '127.0.0.1', port }));

async function main() {
  const share = Math.floor(concurrency / ports.length);
  const queues = connections.map(connection => new Queue('load', { connection, defaultJobOptions: { removeOnComplete: true } }));
  const workers = connections.map(connection => new Worker('load', async () => {}, { connection, concurrency: share }));
  await Promise.all([...queues, ...workers].map(client => client.waitUntilReady()));
  const [start, latencies, errors] = [Date.now(), [], []];
  const isRunning = () => Date.now() - start < seconds * 1000;
  let [added, refused, completedInTime] = [0, 0, 0];

  function add() {
    queues[added++ % queues.length].add('job', { text: 'x'.repeat(100) }).catch(error => {
      refused++;
      errors.push(error.message);
    });
  }

  function complete(job) {
    latencies.push(Date.now() - job.timestamp);
    if (isRunning()) completedInTime++;
    if (isRunning() && rate === 0) add();
  }

  for (const worker of workers) worker.on('completed', complete).on('error', error => errors.push(error.message));
  while (isRunning()) {
    while (added < (rate === 0 ? 2 * concurrency : (Date.now() - start) * rate / 1000)) add();
    await delay(5);
  }

  const unfinished = () => added - refused - latencies.length;
  while (unfinished() > 0 && Date.now() - start < (seconds + 90) * 1000) await delay(5);
  if (unfinished() > 0) errors.push(`${unfinished()} jobs did not complete`);
  latencies.sort((left, right) => left - right);
  const [p50, p99] = [0.5, 0.99].map(rank => latencies[Math.floor(rank * latencies.length)] ?? 0);
  const failure = errors.length === 0 ? null : `${errors.length} errors, the first of which was: ${errors[0]}`;
  console.log(JSON.stringify({ perSecond: completedInTime / seconds, p50, p99, failure }));
  await Promise.all([...workers, ...queues].map(client => client.close()));
}

setTimeout(() => process.exit(1), (seconds + 100) * 1000).unref();
main();

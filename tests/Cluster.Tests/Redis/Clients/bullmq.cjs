// A BullMQ producer or worker. Usage: bullmq.cjs produce|work PORT
// ScriptedQueue.cs describes the input and the output.
const readline = require('node:readline');
const { Queue, Worker } = require('bullmq');

const [role, port] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port) };
const options = { plain: {}, retried: { attempts: 2, backoff: 100 }, delayed: { delay: 1000 } };
const report = error => console.log(`error: ${error.message}`);

async function produce() {
  const queue = new Queue('jobs', { connection }).on('error', report);
  const enqueue = name => {
    const [kind] = name.split('-');
    // Long job IDs make the lists and sorted sets span several pages.
    return queue.add(kind, { name }, { jobId: name.padEnd(100, '.'), ...options[kind] }).then(() => console.log(`queued ${name}`), report);
  };

  for await (const line of readline.createInterface({ input: process.stdin })) {
    if (line === 'count') console.log(`succeeded ${await queue.getCompletedCount()}`);
    else await Promise.all(line.split(' ').map(enqueue));
    console.log('end of reply');
  }

  await queue.close();
}

async function run(job) {
  if (job.name === 'retried' && job.attemptsMade === 0) throw new Error('The first attempt fails.');
  console.log(`completed ${job.data.name}`);
}

if (role === 'produce') produce();
else new Worker('jobs', run, { connection }).on('error', report);

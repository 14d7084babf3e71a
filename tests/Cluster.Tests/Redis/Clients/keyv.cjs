// Runs the batch operations of Keyv against a node. Usage: keyv.cjs URL
const assert = require('node:assert/strict');
const { createKeyv } = require('@keyv/redis');

async function main() {
  const keyv = createKeyv(process.argv[2]);
  // Keyv reports a failed batch only through this event.
  const errors = [];
  keyv.on('error', error => errors.push(error));
  const entries = Array.from({ length: 200 }, (_, number) => ({ key: `keyv:${number}`, value: { number }, ttl: 1_000_000 }));
  const keys = entries.map(entry => entry.key);

  await keyv.setMany(entries);
  assert.deepEqual(await keyv.getMany(keys), entries.map(entry => entry.value));
  assert.deepEqual(await keyv.deleteMany(keys), keys.map(() => true));
  assert.deepEqual(await keyv.getMany(keys), keys.map(() => undefined));
  assert.deepEqual(errors, []);
  await keyv.disconnect();
  console.log('ok');
}

main();

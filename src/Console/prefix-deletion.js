// Deletes the keys with a prefix, as `akkakv delete --prefix` does: it lists them, and then deletes each one on the condition that it has
// not changed. A key that is written after the listing is therefore kept, and so is a held lock.

import * as api from './api.js';
import { count, number } from './format.js';

/** The listing is held in memory. */
const KEYS_LIMIT = 50_000;

/** Leaves two of the browser's six connections for the status and the open key. */
const CONCURRENT_DELETES = 4;

export class PrefixDeletion {
  /** The listed keys, each with its ETag. */
  rows = [];
  deleted = 0;
  #prefix;
  #locks = 0;
  #changed = 0;
  #attempted = 0;
  #error = null;

  constructor(prefix) {
    this.#prefix = prefix;
  }

  /** Throws if the listing fails or is too long. */
  async list(onProgress, signal) {
    for (let cursor; cursor !== null;) {
      const page = await api.list(this.#prefix, 'key', { cursor }, signal);
      const rows = page.rows.filter(({ isLock }) => !isLock);
      this.#locks += page.rows.length - rows.length;
      if (this.rows.push(...rows) > KEYS_LIMIT)
        throw new Error(`More than ${number(KEYS_LIMIT)} keys have this prefix. Use akkakv delete --prefix instead.`);
      cursor = page.cursor;
      onProgress();
    }
  }

  /** Stops at the first failure, or when the signal is aborted. Requests in progress complete, so that the counts are exact. */
  async run(onProgress, signal) {
    const work = async () => {
      while (this.#attempted < this.rows.length && this.#error === null && !signal.aborted) {
        try {
          if (await api.removeListed(this.rows[this.#attempted++], this.#prefix)) this.deleted++;
          else this.#changed++;
        } catch (error) {
          this.#error ??= error;
        }

        onProgress();
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_DELETES }, work));
  }

  get isComplete() {
    return this.deleted === this.rows.length;
  }

  /** Sentences about the keys that were not deleted. */
  get remarks() {
    const failed = this.#attempted - this.deleted - this.#changed;
    const remaining = this.rows.length - this.#attempted;
    return [
      failed > 0 && `${count(failed, 'delete')} failed, and may or may not have been applied. ${this.#error.message}`,
      remaining > 0 && `Stopped with ${count(remaining, 'key')} not attempted.`,
      this.#changed > 0 && `Kept ${count(this.#changed, 'key')} that changed after the listing.`,
      this.#locks > 0 && `Kept ${count(this.#locks, 'held lock')}.`,
    ].filter(Boolean);
  }
}

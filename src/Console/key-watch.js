// Reports that a key may have changed. A browser allows only six connections to a node, so a hidden tab does not watch.

import * as api from './api.js';

/** The shortest time between two reports, which bounds the reads that a frequently written key causes. */
const PAUSE = 1000;

export class KeyWatch {
  #key;
  #onChange;
  #onState;

  /** Ends the current connection; null while there is none. */
  #connection = null;
  #isPending = false;
  #isReporting = false;

  /**
   * @param onChange An async function that reads the key. It is also called after each connection, because changes may have been missed.
   * @param onState Called with the error that has interrupted the watch, or with null once it works.
   */
  constructor(key, onChange, onState) {
    [this.#key, this.#onChange, this.#onState] = [key, onChange, onState];
  }

  /** Connects unless it is connected. Call it periodically to recover from failures. */
  resume() {
    if (this.#connection !== null || document.hidden) return;
    const { signal } = this.#connection = new AbortController();
    document.addEventListener('visibilitychange', () => this.stop(), { signal });
    api.watch(this.#key, () => this.#report(), signal).catch(error => signal.aborted || this.#fail(error));
  }

  stop() {
    this.#connection?.abort();
    [this.#connection, this.#isPending] = [null, false];
  }

  async #report() {
    this.#isPending = true;
    if (this.#isReporting) return;
    this.#isReporting = true;
    while (this.#isPending) {
      this.#isPending = false;
      await this.#onChange().then(() => this.#connection && this.#onState(null), error => this.#fail(error));
      await new Promise(resolve => setTimeout(resolve, PAUSE));
    }

    this.#isReporting = false;
  }

  #fail(error) {
    this.stop();
    this.#onState(error);
  }
}

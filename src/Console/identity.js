// The user's rights, from the response of /whoami. The node enforces them; the console uses them to offer only what will succeed.

/** Returns the bytes of a key or prefix as a string with one character per byte, because grants match bytes. */
const bytesOf = (text, base64) =>
  base64 !== undefined ? atob(base64) : Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join('');

export class Identity {
  /** The default describes a node without access control. */
  constructor({ mode = 'off', kind = 'anonymous', user, cluster, grants = [] } = {}) {
    Object.assign(this, { mode, kind, user, cluster, grants });
  }

  get isAnonymous() {
    return this.kind === 'anonymous';
  }

  get mustSignIn() {
    return this.mode === 'enforced' && this.isAnonymous;
  }

  /** True for a user who has rights to keys but not to the cluster status. */
  get isKeysOnly() {
    return this.kind === 'user' && this.cluster === 'none';
  }

  /** True if grants decide which keys are accessible. */
  get isRestricted() {
    return this.kind === 'user' || (this.mode === 'enforced' && this.kind !== 'admin-token');
  }

  /** @param key A key, or a prefix to list: { text } or { base64 }. */
  canRead(key) {
    return !this.isRestricted || this.#grantsFor(key).length > 0;
  }

  canWrite(key) {
    return !this.isRestricted || this.#grantsFor(key).some(({ right }) => right !== 'read');
  }

  /** The granted text prefixes that begin with the given one. */
  prefixesBelow(start) {
    return [...new Set(this.grants.map(({ prefix }) => prefix).filter(prefix => prefix?.startsWith(start)))];
  }

  #grantsFor({ text, base64 }) {
    const key = bytesOf(text, base64);
    return this.grants.filter(({ prefix, prefix64 }) => key.startsWith(bytesOf(prefix, prefix64)));
  }
}

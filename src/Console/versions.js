// Version vectors as the node prints them, such as [n1,3],[n2,1].
//
// Never compare the printed vectors of siblings. A vector folds the write's own dot into its causal history, so two concurrent writes
// through one node print as [n1,2] and [n1,3], although neither saw the other.

const countersOf = version => new Map([...version.matchAll(/\[(.+?),(\d+)\]/g)].map(([, node, counter]) => [node, counter]));

/** When a version was written; null if unknown. A stale replica may hold an ancestor that also matches, so the latest match wins. */
export function writtenAt(version, explained) {
  const counters = countersOf(version);
  const stored = explained?.replicas.flatMap(replica => replica.siblings ?? []) ?? [];
  const matches = stored.filter(({ dot }) => [...countersOf(dot)].every(([node, counter]) => counters.get(node) === counter));
  return matches.map(sibling => sibling.writtenAt).sort().at(-1) ?? null;
}

/** A to Z, then AA, AB and so on. */
export const letter = index => (index < 26 ? '' : letter(Math.floor(index / 26) - 1)) + String.fromCharCode(65 + index % 26);

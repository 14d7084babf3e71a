// Recent load samples, aligned in time across all members.

const SPAN = 4 * 60_000;

export class History {
  /** Oldest first. Each frame maps the members that responded to their statistics. */
  #frames = [];

  /** Adds the member statistics from a status response. */
  take(status, now) {
    const reporting = status.members.filter(member => member.figures);
    if (reporting.some(member => member.figures.history)) this.#frames = past(reporting, now);
    const members = new Map(reporting.filter(member => member.figures.load).map(({ name, figures: { load } }) => [name, {
      reads: load.reads.perSecond,
      writes: load.writes.perSecond,
      p99: Math.max(load.reads.p99Milliseconds, load.writes.p99Milliseconds),
    }]));
    this.#frames.push({ at: now, members });
    while (this.#frames[0].at < now - SPAN) this.#frames.shift();
  }

  /** Returns one point per frame. x is the time, scaled from 0 to 1, and y is null if no member responded. */
  line(names, combine) {
    const end = this.#frames.at(-1)?.at ?? 0;
    return this.#frames.map(({ at, members }) => {
      const figures = names.map(name => members.get(name)).filter(Boolean);
      return { x: 1 - (end - at) / SPAN, y: figures.length === 0 ? null : combine(figures) };
    });
  }
}

export const sum = figure => figures => figures.reduce((total, each) => total + figure(each), 0);
export const greatest = figure => figures => Math.max(...figures.map(figure));

/** Builds frames from the members' stored samples. They are a few seconds apart, and the latest is at most one interval old. */
function past(members, now) {
  const frames = [];
  for (const { name, figures: { history } } of members) {
    if (!history) continue;
    const points = history.readsPerSecond.length;
    for (let back = 1; back <= points; back++) {
      const point = points - back;
      frames[back] ??= { at: now - back * history.intervalSeconds * 1000, members: new Map() };
      frames[back].members.set(name, {
        reads: history.readsPerSecond[point], writes: history.writesPerSecond[point], p99: history.p99Milliseconds[point],
      });
    }
  }

  return frames.filter(Boolean).reverse();
}

// Draws the ring. Each member or group has a concentric track, and partitions run clockwise. A radial line therefore represents a key and
// crosses its replicas.

import { h, show } from './dom.js';
import { list, number } from './format.js';

/** Above this count, adjacent partitions share an arc. */
const ARCS = 2048;
const START = -Math.PI / 2;
const LONGEST_LABEL = 90;
const FURTHER = 0.36;
const STAYS = 0.2;
const FONT = 'Inter, system-ui, sans-serif';

export class RingView {
  #ring;

  /** The drawing options, including the members that are down and which of those failures are simulated. */
  #options = { view: 'now', down: new Set(), simulated: new Set(), chosen: -1, pin: null, pinName: '', isQuiet: false, near: '' };

  /** The options with which the ring was last drawn. */
  #drawn = '';

  /** Renders the center while no partition is selected. */
  #middle;
  #hover = null;
  #shape = null;
  #base = h('canvas', { 'aria-hidden': 'true' });
  #over = h('canvas', { 'aria-hidden': 'true' });
  #mid = h('div', { class: 'mid' });

  constructor(ring, options = {}, middle = () => []) {
    this.#middle = middle;
    this.element = h('div', {
      class: 'ring', tabindex: 0, role: 'slider', 'aria-label': 'Ring partitions. Use the arrow keys to select one.', 'aria-valuemin': 0,
      onkeydown: event => this.#onKey(event),
      onclick: event => this.#choose(this.#partitionAt(event) === this.#options.pin ? null : this.#partitionAt(event)),
      onpointermove: event => event.pointerType !== 'touch' && this.#point(this.#partitionAt(event)),
      onpointerleave: () => this.#point(null),
    }, this.#base, this.#over, this.#mid);
    this.draw(ring, options);
    this.#follow(matchMedia('(prefers-color-scheme: dark)'));
  }

  /** Redraws when the size or color scheme changes, until the element is removed. */
  #follow(colorScheme) {
    const redraw = () => this.#drawAll();
    colorScheme.addEventListener('change', redraw);
    new ResizeObserver((_, observer) => {
      if (this.element.isConnected) return redraw();
      colorScheme.removeEventListener('change', redraw);
      return observer.disconnect();
    }).observe(this.element);
  }

  /** Draws the ring if it or the options changed. A large ring takes about 100 ms to draw. */
  draw(ring, options = {}) {
    Object.assign(this.#options, options);
    const drawn = JSON.stringify(this.#options, (_, value) => value instanceof Set ? [...value] : value);
    if (this.#ring === ring && this.#drawn === drawn) return;
    [this.#ring, this.#drawn] = [ring, drawn];
    this.element.setAttribute('aria-valuemax', ring.partitions - 1);
    this.#drawAll();
  }

  #drawAll() {
    if (this.element.clientWidth === 0) return;
    this.#shape = new Shape(this.element.clientWidth, this.#ring);
    this.#mid.style.setProperty('--room', `${Math.round(2 * this.#shape.innermost - 12)}px`);
    const pen = new Pen(this.#base, this.#shape);
    this.#drawTracks(pen);
    this.#drawRim(pen);
    this.#drawTokens(pen);
    this.#drawPin();
  }

  #drawTracks(pen) {
    const { down, simulated, chosen, isQuiet, view } = this.#options;
    const tones = this.#tones();
    this.#shape.tracks.forEach((track, index) => {
      const isDown = [...track.indexes].every(member => down.has(member));
      const isChosen = track.indexes.has(chosen);
      const strength = isDown ? 0.22 : chosen >= 0 && !isChosen ? 0.3 : isQuiet ? 0.6 : 1;
      pen.fill('--ink', 0.055).band(track.inner, track.outer);
      pen.fill(isDown ? '--ink' : `--c${track.hue}`);
      pen.arcs(tones.owned[index], track.inner, track.outer, strength);
      if (view === 'moves') {
        pen.arcs(tones.arriving[index], track.inner, track.outer, 1);
        const [middle, half] = [(track.inner + track.outer) / 2, Math.max(0.8, (track.outer - track.inner) * 0.11)];
        pen.fill('--ink').arcs(tones.leaving[index], middle - half, middle + half, 0.7);
      }

      if (isDown) pen.strike((track.inner + track.outer) / 2, [...track.indexes].some(member => simulated.has(member)));
      const isStrong = isDown || isChosen;
      const alpha = chosen >= 0 && !isStrong ? 0.55 : 1;
      const color = isDown ? '--bad' : '--ink';
      if (this.#shape.labels === 'tracks') pen.label(track.name, (track.inner + track.outer) / 2, color, isStrong, alpha);
    });
    if (this.#shape.labels === 'racks') for (const { name, radius } of this.#shape.racks()) pen.label(name, radius, '--ink', false, 1);
  }

  /** For each track, the share of each arc that is owned, incoming and outgoing. */
  #tones() {
    const { tracks, arcs, perArc } = this.#shape;
    const { view, chosen } = this.#options;
    const trackOf = new Int16Array(this.#ring.members.length).fill(-1);
    tracks.forEach((track, index) => track.indexes.forEach(member => { trackOf[member] = index; }));
    // If one member of a group is selected, draw only that member.
    const group = tracks.find(track => track.members.length > 1 && track.indexes.has(chosen));
    for (const member of group?.indexes ?? []) if (member !== chosen) trackOf[member] = -1;

    const [owned, arriving, leaving] = [0, 1, 2].map(() => tracks.map(() => new Float32Array(arcs)));
    const add = (tones, member, arc, tone) => { if (trackOf[member] >= 0) tones[trackOf[member]][arc] += tone; };
    const { before, after, readers, partitions } = this.#ring;
    const lists = view === 'before' ? before : view === 'after' ? after : readers;
    for (let partition = 0; partition < partitions; partition++) {
      const arc = Math.floor(partition / perArc);
      if (view === 'moves') {
        const [was, is] = [before[partition], after[partition]];
        for (const member of was) is.includes(member) ? add(owned, member, arc, STAYS) : add(leaving, member, arc, 1);
        for (const member of is) if (!was.includes(member)) add(arriving, member, arc, 1);
      } else {
        lists[partition].forEach((member, order) => add(owned, member, arc, order === 0 ? 1 : FURTHER));
      }
    }

    for (const tones of [...owned, ...arriving, ...leaving]) level(tones, perArc);
    if (group) brighten(owned[tracks.indexOf(group)]);
    return { owned, arriving, leaving };
  }

  /** The rim marks under-replicated and unavailable partitions. */
  #drawRim(pen) {
    const { down, near } = this.#options;
    const { arcs, perArc, radius } = this.#shape;
    pen.circle(radius + 5);
    if (down.size === 0) return;
    const [degraded, unavailable] = [new Float32Array(arcs), new Float32Array(arcs)];
    for (let partition = 0; partition < this.#ring.partitions; partition++) {
      const arc = Math.floor(partition / perArc);
      if (this.#ring.spare(partition, down, near) < 0) unavailable[arc] = 1;
      else if (this.#ring.isUnderReplicated(partition, down)) degraded[arc] = 1;
    }

    pen.fill('--warn').arcs(degraded, radius + 3.5, radius + 6.5, 1);
    pen.fill('--bad').arcs(unavailable, radius + 3, radius + 11, 1);
  }

  #drawTokens(pen) {
    if (this.#shape.width <= 420) return;
    pen.token('4000', 0.25, Math.PI / 2);
    pen.token('8000', 0.5, 0);
    pen.token('c000', 0.75, -Math.PI / 2);
  }

  /** Draws a line across the selected partition's replicas, numbered in preference list order. */
  #drawPin() {
    const pen = new Pen(this.#over, this.#shape);
    const partition = this.#hover ?? this.#options.pin;
    if (partition !== null && partition < this.#ring.partitions) {
      pen.spoke((partition + 0.5) / this.#ring.partitions);
      this.#ownersOf(partition).forEach((owner, order) => {
        const track = this.#shape.tracks.find(track => track.indexes.has(owner));
        if (track) pen.badge(order + 1, (partition + 0.5) / this.#ring.partitions, (track.inner + track.outer) / 2);
      });
    }

    this.#showMiddle(partition);
  }

  #ownersOf(partition) {
    const { view } = this.#options;
    return (view === 'after' ? this.#ring.after : view === 'before' ? this.#ring.before : this.#ring.readers)[partition];
  }

  #showMiddle(partition) {
    if (partition === null || partition >= this.#ring.partitions) {
      show(this.#mid, this.#middle());
      this.element.setAttribute('aria-valuetext', 'No partition selected');
      return;
    }

    const { pin, pinName, down } = this.#options;
    const owners = this.#ownersOf(partition);
    const names = owners.map(owner => this.#ring.members[owner].name);
    const token = Math.floor(partition / this.#ring.partitions * 65536).toString(16).padStart(4, '0');
    show(this.#mid,
      h('div', { class: 'title' }, pinName && partition === pin && this.#hover === null ? pinName : `Partition ${number(partition)}`),
      h('div', { class: 'dim' }, 'from ', h('span', { class: 'mono' }, `${token}…`)),
      this.#shape.width > 320 && h('ol', {}, owners.slice(0, 6).map((owner, order) =>
        h('li', {}, h('span', { class: 'badge' }, order + 1), names[order], down.has(owner) && h('span', { class: 'bad' }, 'down')))));
    this.element.setAttribute('aria-valuenow', partition);
    this.element.setAttribute('aria-valuetext', `Partition ${partition}, owned by ${list(names)}`);
  }

  #partitionAt({ clientX, clientY }) {
    if (!this.#shape) return null;
    const box = this.element.getBoundingClientRect();
    const part = this.#shape.partAt(clientX - box.left, clientY - box.top);
    return part === null ? null : Math.min(this.#ring.partitions - 1, Math.floor(part * this.#ring.partitions));
  }

  #point(partition) {
    if (partition === this.#hover) return;
    this.#hover = partition;
    this.#drawPin();
  }

  #choose(partition) {
    Object.assign(this.#options, { pin: partition, pinName: '' });
    this.#hover = null;
    if (this.#shape) this.#drawPin();
  }

  #onKey(event) {
    const { partitions } = this.#ring;
    const pin = this.#options.pin ?? 0;
    const page = Math.max(1, partitions / 16);
    const steps = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1, PageUp: page, PageDown: -page };
    if (event.key === 'Escape') this.#choose(null);
    else if (event.key === 'Home') this.#choose(0);
    else if (event.key === 'End') this.#choose(partitions - 1);
    else if (event.key in steps) this.#choose((pin + steps[event.key] + partitions) % partitions);
    else return;
    event.preventDefault();
  }
}

/** Converts sums to quantized averages, so that equal neighbors can share an arc. */
function level(tones, perArc) {
  for (let arc = 0; arc < tones.length; arc++) tones[arc] = Math.round(tones[arc] / perArc * 32) / 32;
}

/** One member of a large group owns little of each arc, so stretch its shades over the full range. */
function brighten(tones) {
  const most = Math.max(...tones);
  for (let arc = 0; arc < tones.length; arc++) if (tones[arc] > 0) tones[arc] = Math.max(0.4, Math.round(tones[arc] / most * 4) / 4);
}

/** The ring's geometry for a given width in pixels. */
class Shape {
  constructor(width, ring) {
    this.width = width;
    this.center = width / 2;
    this.radius = this.center - (width < 420 ? 18 : 26);
    this.arcs = ring.partitions;
    while (this.arcs > ARCS) this.arcs /= 2;
    this.perArc = ring.partitions / this.arcs;
    this.tracks = ring.groups();
    this.#placeTracks();
    this.#placeLabels();
  }

  #placeTracks() {
    const isNewRack = (track, index) => index > 0 && track.members.length === 1 && track.rack !== this.tracks[index - 1].rack;
    const gap = Math.max(2, this.width / 110);
    const gaps = gap * this.tracks.filter(isNewRack).length;
    this.pitch = Math.min(this.width / 15, (this.radius * 0.6 - gaps) / this.tracks.length);
    let radius = this.radius;
    this.tracks.forEach((track, index) => {
      if (isNewRack(track, index)) radius -= gap;
      track.outer = radius;
      track.inner = radius - this.pitch * (this.pitch > 9 ? 0.84 : 0.88);
      radius -= this.pitch;
    });
    this.innermost = this.tracks.at(-1).inner;
  }

  /** Labels go in a gap at the top. If there are too many nodes to label legibly, racks are labeled instead. */
  #placeLabels() {
    const racks = new Set(this.tracks.map(track => track.rack)).size;
    this.fontSize = this.pitch >= 9.8 ? Math.min(12, this.pitch - 0.4) : 11;
    this.labels = this.pitch >= 9.8 ? 'tracks' : racks > 1 && this.width > 330 ? 'racks' : 'none';
    const names = this.labels === 'none' ? [] : this.tracks.map(track => this.labels === 'tracks' ? track.name : track.rack);
    const longest = Math.min(LONGEST_LABEL, Math.max(0, ...names.map(name => textWidth(name, this.fontSize))));
    const gap = names.length === 0 ? 0.05 : 2 * Math.asin(Math.min(0.7, (longest / 2 + 6) / Math.max(40, this.innermost)));
    this.labelWidth = longest;
    this.from = START + gap / 2;
    this.sweep = 2 * Math.PI - gap;
  }

  /** Returns each rack with the radius at the middle of its tracks. */
  racks() {
    return [...new Set(this.tracks.map(track => track.rack))].map(name => {
      const tracks = this.tracks.filter(track => track.rack === name);
      return { name, radius: (tracks[0].outer + tracks.at(-1).inner) / 2 };
    });
  }

  angle(part) {
    return this.from + this.sweep * part;
  }

  /** Returns a point's position around the ring, from 0 to 1, or null if it is outside the tracks. */
  partAt(x, y) {
    const [dx, dy] = [x - this.center, y - this.center];
    const distance = Math.hypot(dx, dy);
    if (distance > this.radius + 20 || distance < this.innermost - 6) return null;
    const angle = (Math.atan2(dy, dx) - this.from + 4 * Math.PI) % (2 * Math.PI);
    return angle > this.sweep ? null : angle / this.sweep;
  }
}

const ruler = document.createElement('canvas').getContext('2d');

function textWidth(text, size) {
  ruler.font = `600 ${size}px ${FONT}`;
  return ruler.measureText(text).width;
}

/** Shortens a name to fit, keeping its start and its end, which usually distinguishes nodes. */
function shortened(name, size, width) {
  let kept = name.length;
  let text = name;
  while (textWidth(text, size) > width + 1 && kept > 4) {
    kept--;
    text = `${name.slice(0, Math.ceil(kept / 2))}…${name.slice(-Math.floor(kept / 2))}`;
  }

  return text;
}

/** Draws around a shape's center, using the style sheet's colors. */
class Pen {
  #context;
  #shape;
  #style = getComputedStyle(document.documentElement);

  constructor(canvas, shape) {
    const scale = Math.min(2, devicePixelRatio || 1);
    const size = Math.round(shape.width * scale);
    if (canvas.width !== size || canvas.height !== size) canvas.width = canvas.height = size;
    this.#shape = shape;
    this.#context = canvas.getContext('2d');
    this.#context.setTransform(scale, 0, 0, scale, 0, 0);
    this.#context.clearRect(0, 0, shape.width, shape.width);
  }

  #color(name) {
    return this.#style.getPropertyValue(name).trim();
  }

  #at(angle, radius) {
    return [this.#shape.center + Math.cos(angle) * radius, this.#shape.center + Math.sin(angle) * radius];
  }

  fill(color, alpha = 1) {
    this.#context.fillStyle = this.#color(color);
    this.#context.globalAlpha = alpha;
    return this;
  }

  #arc(inner, outer, from, until) {
    const { center } = this.#shape;
    this.#context.beginPath();
    this.#context.arc(center, center, outer, from, until);
    this.#context.arc(center, center, inner, until, from, true);
    this.#context.closePath();
    this.#context.fill();
  }

  band(inner, outer) {
    this.#arc(inner, outer, this.#shape.angle(0), this.#shape.angle(1));
  }

  /** Draws the shaded arcs, merging neighbors that have the same shade. */
  arcs(tones, inner, outer, strength) {
    const { arcs } = this.#shape;
    for (let from = 0, until; from < arcs; from = until) {
      for (until = from + 1; until < arcs && tones[until] === tones[from];) until++;
      if (tones[from] === 0) continue;
      this.#context.globalAlpha = Math.min(1, tones[from] * strength);
      // A slight overlap hides the seam between arcs.
      this.#arc(inner, outer, this.#shape.angle(from / arcs), this.#shape.angle(until / arcs) + (until < arcs ? 0.0007 : 0));
    }
  }

  #stroke(color, width, alpha = 1) {
    Object.assign(this.#context, { strokeStyle: this.#color(color), lineWidth: width, globalAlpha: alpha });
    this.#context.stroke();
  }

  circle(radius) {
    this.#context.beginPath();
    this.#context.arc(this.#shape.center, this.#shape.center, radius, this.#shape.angle(0), this.#shape.angle(1));
    this.#stroke('--ink', 1, 0.35);
  }

  /** Strikes through the track of a member that is down. The line is dashed for a simulated failure. */
  strike(radius, isSimulated) {
    this.#context.setLineDash(isSimulated ? [7, 5] : []);
    this.#context.beginPath();
    this.#context.arc(this.#shape.center, this.#shape.center, radius, this.#shape.angle(0), this.#shape.angle(1));
    this.#stroke('--bad', this.#shape.pitch > 14 ? 3 : 2);
    this.#context.setLineDash([]);
  }

  #write(text, x, y, font) {
    Object.assign(this.#context, { font, textAlign: 'center', textBaseline: 'middle' });
    this.#context.fillText(text, x, y);
  }

  label(name, radius, color, isStrong, alpha) {
    const { center, fontSize, labelWidth } = this.#shape;
    const font = `${isStrong ? 700 : 500} ${fontSize}px ${FONT}`;
    this.fill(color, alpha).#write(shortened(name, fontSize, labelWidth), center, center - radius + 0.5, font);
  }

  token(text, part, turn) {
    this.#context.save();
    this.#context.translate(...this.#at(this.#shape.angle(part), this.#shape.radius + 16));
    this.#context.rotate(turn);
    this.fill('--ink2').#write(text, 0, 0, `11px ${this.#color('--mono')}`);
    this.#context.restore();
  }

  spoke(part) {
    const { innermost, radius } = this.#shape;
    const angle = this.#shape.angle(part);
    this.fill('--bg', 0.72);
    this.#arc(innermost, radius, angle - 0.04, angle - 0.004);
    this.#arc(innermost, radius, angle + 0.004, angle + 0.04);
    this.#context.beginPath();
    this.#context.moveTo(...this.#at(angle, innermost - 8));
    this.#context.lineTo(...this.#at(angle, radius + 9));
    this.#stroke('--ink', 1.5);
  }

  badge(text, part, radius) {
    const size = Math.max(7, Math.min(9, this.#shape.pitch * 0.62));
    const [x, y] = this.#at(this.#shape.angle(part), radius);
    this.#context.beginPath();
    this.#context.arc(x, y, size, 0, 2 * Math.PI);
    this.#stroke('--bg', 2);
    this.fill('--ink').#context.fill();
    this.fill('--bg').#write(text, x, y + 0.5, `700 ${size * 1.35}px ${FONT}`);
  }
}

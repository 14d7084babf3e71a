// Formats numbers, times and lists. Decimal places are fixed so that columns do not shift.

export const number = (value, decimals = 0) =>
  value.toLocaleString('en-US', { minimumFractionDigits: decimals, maximumFractionDigits: decimals });

export const count = (amount, noun) => `${number(amount)} ${noun}${amount === 1 ? '' : 's'}`;

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];

export function bytes(amount) {
  let unit = 0;
  for (; amount >= 1000 && unit < UNITS.length - 1; unit++) amount /= 1024;
  return `${number(amount, unit > 0 && amount < 100 ? 1 : 0)} ${UNITS[unit]}`;
}

export const list = words => words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;

/** Like list, but abbreviates a long list to its first item and a count. */
export const some = words => words.length <= 3 ? list(words) : `${words[0]} and ${number(words.length - 1)} others`;

/** The time of day in UTC, with the date if it was another day. */
export function time(moment) {
  const text = new Date(moment).toISOString();
  return (text.slice(0, 10) === new Date().toISOString().slice(0, 10) ? '' : `${text.slice(0, 10)} `) + text.slice(11, 19);
}

export const duration = seconds =>
  seconds < 90 ? `${number(Math.ceil(seconds))} s`
  : seconds < 5400 ? `${number(seconds / 60)} min`
  : seconds < 3 * 86_400 ? `${number(seconds / 3600)} h`
  : `${number(seconds / 86_400)} days`;

/** Compares names in natural order: n2 before n10. */
export const byName = (one, other) => one.localeCompare(other, 'en', { numeric: true });

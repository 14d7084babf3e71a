// Converts between stored bytes and the text that users read and edit.

import { compact, indent, isStructure } from './json-text.js';

const SHOWN_BYTES = 4096;

export const bytesOf = ({ value, value64 }) =>
  value64 === undefined ? new TextEncoder().encode(value) : Uint8Array.from(atob(value64), byte => byte.charCodeAt(0));

/** Formats a value for display. Single-line JSON is indented, and binary data is shown as a hex dump. */
export const readable = ({ value, value64 }) => value64 !== undefined ? dump(atob(value64)) : isOneLine(value) ? indent(value) : value;

const isOneLine = value => !/[\r\n]/.test(value.trim()) && isStructure(value);

function dump(bytes) {
  const lines = [];
  for (let at = 0; at < Math.min(bytes.length, SHOWN_BYTES); at += 16) {
    const line = [...bytes.slice(at, at + 16)];
    const numbers = line.map(byte => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');
    lines.push(`${at.toString(16).padStart(4, '0')}  ${numbers.padEnd(49)}${line.map(byte => /[ -~]/.test(byte) ? byte : '·').join('')}`);
  }

  return lines.join('\n') + (bytes.length > SHOWN_BYTES ? '\n…' : '');
}

/**
 * Returns editable text and a function that converts it back to a value. A text area normalizes line endings, and single-line JSON is
 * indented for editing; both changes are undone. Returns null if the value would not survive the round trip.
 */
export function draftOf(version) {
  if (version.value64 !== undefined) return null;
  const { value } = version;
  if (isOneLine(value)) return { text: indent(value), restore: text => isStructure(text) ? compact(text) : text };
  const hasReturns = value.includes('\r\n');
  const draft = { text: value.replaceAll('\r\n', '\n'), restore: text => hasReturns ? text.replaceAll('\n', '\r\n') : text };
  return !draft.text.includes('\r') && draft.restore(draft.text) === value ? draft : null;
}

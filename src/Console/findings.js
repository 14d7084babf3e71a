// Renders the problems that the node reports, each with an icon and a next step.

import { h, icon } from './dom.js';
import { bytes, count, some, time } from './format.js';
import { linkTo } from './routes.js';

const CRITICAL = new Set(['data-center-down', 'no-write-quorum', 'disk', 'lost-rows', 'certificate-expired']);
const NOTE = new Set(['node-waits', 'moves-paused', 'replacement-suspended', 'upgrade-not-finalized']);
const kindOf = ({ kind }) => CRITICAL.has(kind) ? 'critical' : NOTE.has(kind) ? 'note' : 'warning';

export function showFindings(status) {
  return findingsOf(status).map(({ kind, what, details, nextStep, command, link }) => h('article', { class: 'finding' },
    icon(kind),
    h('h2', {}, what),
    details && h('p', {}, details),
    h('div', { class: 'next' },
      nextStep, link ? h('a', { href: link.href }, link.text) : command && h('code', { class: 'command' }, command))));
}

const findingsOf = status => [...status.allFindings, ...status.warnings ?? [], ...pendingUpgrade(status)].map(finding => ({
  ...finding,
  kind: kindOf(finding),
  what: finding.what.replace(/\.$/, ''),
  details: finding.since ? `Since ${time(finding.since)} UTC.` : finding.details,
  ...consoleDetails(finding, status),
}));

/** An upgrade that is not finalized. The node does not report it as a finding, because the cluster is healthy. */
function pendingUpgrade({ upgrade }) {
  if (!upgrade || upgrade.finalized) return [];
  const { version, waiting, blockers } = upgrade;
  const isBlocked = blockers.length > 0;
  return [{
    kind: 'upgrade-not-finalized',
    what: `The upgrade to version ${version} is not finalized`,
    details: waiting.length > 0 && `Waiting: ${waiting.map(({ description }) => description).join('; ')}.`,
    nextStep: isBlocked ? `Cannot finalize yet: ${blockers[0]}${blockers.length > 1 ? ` (and ${blockers.length - 1} more)` : ''}.` : 'Finalize it when you no longer need a rollback.',
    command: !isBlocked && 'akkakv cluster finalize',
  }];
}

/** Adds details about unreachable members, and links to next steps within the console. */
function consoleDetails({ kind, subject }, status) {
  const changes = linkTo('changes', { node: subject });
  if (kind === 'node-waits') return { details: '', nextStep: '', link: { href: changes, text: 'Preview adding it to the ring' } };
  const member = status.members.find(({ name }) => name === subject);
  if (!kind.startsWith('member-') || !member?.since) return {};
  const since = `since ${time(member.since)} UTC`;
  const details = waitingFor(subject, status);
  if (kind === 'member-suspected') {
    return { what: `${status.node} has not reached ${subject} ${since} (not confirmed by other nodes)`, details };
  }
  const witnesses = member.witnesses?.length > 0 ? ` (reported by ${some(member.witnesses)})` : '';
  return {
    what: `${subject} has been down ${since}${witnesses}`,
    details,
    nextStep: 'Restart it with its existing data directory.',
    link: { href: changes, text: 'Permanently lost? Replace it' },
  };
}

/** The hints that all members hold for a node. */
export function hintsFor(name, status) {
  const held = status.members.flatMap(member => member.figures?.hints?.targets ?? []).filter(target => target.name === name);
  return { hints: held.reduce((sum, target) => sum + target.hints, 0), bytes: held.reduce((sum, target) => sum + target.bytes, 0) };
}

function waitingFor(name, status) {
  const held = hintsFor(name, status);
  return held.hints === 0
    ? 'No pending hints.'
    : `${count(held.hints, 'pending hint')} (${bytes(held.bytes)}) will be replayed when it returns.`;
}

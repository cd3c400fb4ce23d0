import type { NodeId, Sender, View, ViewMember } from './types.ts';

/**
 * Which process is each member (row 70).
 *
 * A replaced process may still run, and still believes that it is confirmed. Its claim therefore counts only if the
 * newest view agrees. A leader names another incarnation in its view, and confirms it only when a quorum has that
 * view. Every majority that includes the old process then has a voter that knows better.
 */

/** Stands for any incarnation. A view can inherit it from a coordinator of 0.9, which could follow an older leader. */
const anyIncarnation = 0;

export const emptyView: View = { term: 0, version: 0, members: new Map() };

/** The next version of a leader's view. */
export function withMember({ term, version, members }: View, id: NodeId, member: ViewMember): View {
  return { term, version: version + 1, members: new Map(members).set(id, member) };
}

export function newerView(known: View, other: View | undefined): View {
  if (other === undefined) return known;
  return (other.term - known.term || other.version - known.version) > 0 ? other : known;
}

export function newestView(senders: Iterable<Sender>): View {
  return [...senders].reduce((known, { view }) => newerView(known, view), emptyView);
}

/** A sender without a view does not take part in recovery, and is taken at its word. */
export function isConfirmedIn(view: View, id: NodeId, sender: Sender): boolean {
  if (sender.standing !== 'confirmed') return false;
  const member = view.members.get(id);
  return sender.view === undefined || (member?.isConfirmed === true && names(member, sender));
}

/** The sender was the member `id`, and a leader has reached another process since. A restarted node is not replaced. */
export function isReplacedIn(view: View, id: NodeId, sender: Sender): boolean {
  if (sender.standing !== 'confirmed' || sender.view === undefined) return false;
  const member = newerView(view, sender.view).members.get(id);
  return member !== undefined && !names(member, sender);
}

function names({ incarnation }: ViewMember, sender: Sender): boolean {
  return incarnation === anyIncarnation || incarnation === sender.incarnation;
}

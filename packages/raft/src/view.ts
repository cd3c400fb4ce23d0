import type { NodeId, Sender, Term, View } from './types.ts';

/**
 * Which process is each member (row 70).
 *
 * A replaced process may still run, and still believes that it is confirmed. Its claim therefore counts only if the
 * newest view names it. A leader removes a member from its view before it confirms another incarnation, and waits until
 * a quorum has that view. Every majority that includes the old process then has a voter that knows better.
 */

/** In place of an incarnation: a leader of an earlier release, which keeps no view, may have confirmed any. */
const anyIncarnation = 0;

export const emptyView: View = { term: 0, version: 0, members: new Map() };

/** What a follower knows under a leader of an earlier release. */
export function openView(term: Term, members: readonly NodeId[]): View {
  return { term, version: 0, members: new Map(members.map((id) => [id, anyIncarnation])) };
}

/** The next version of a leader's view, with `incarnation` as the member `id`, or without that member. */
export function withMember(view: View, id: NodeId, incarnation: number | undefined): View {
  const members = new Map(view.members);
  if (incarnation === undefined) members.delete(id);
  else members.set(id, incarnation);
  return { term: view.term, version: view.version + 1, members };
}

export function newerView(known: View, other: View | undefined): View {
  if (other === undefined) return known;
  return (other.term - known.term || other.version - known.version) > 0 ? other : known;
}

export function newestView(senders: Iterable<Sender>): View {
  return [...senders].reduce((known, { view }) => newerView(known, view), emptyView);
}

/** A sender of an earlier release is taken at its word, because the view may have missed its confirmation. */
export function isConfirmedIn(view: View, id: NodeId, sender: Sender): boolean {
  if (sender.standing !== 'confirmed') return false;
  const named = view.members.get(id);
  return sender.view === undefined || named === anyIncarnation || named === sender.incarnation;
}

/** The sender was the member `id`, and another process has been confirmed since. A restarted node is not replaced. */
export function isReplacedIn(known: View, id: NodeId, sender: Sender): boolean {
  const view = newerView(known, sender.view);
  return sender.standing === 'confirmed' && view.members.has(id) && !isConfirmedIn(view, id, sender);
}

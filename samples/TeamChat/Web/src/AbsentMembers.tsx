import { type PresenceUser, usePresenceKeys } from "presence-tracker-client/react";
import { useEffect, useState } from "react";
import { Member } from "./Member";
import type { MemberMeta, Person } from "./model";
import { PersonWithStatus } from "./PersonWithStatus";
import type { StoredMembers } from "./useStoredMembers";
import { ErrorText } from "./widgets";

/** How long the page and the keys view may disagree. The server delays each by up to half a second. */
const SETTLE_MS = 2_000;

interface Props {
  topic: string;
  stored: StoredMembers;

  /** The rows that the list of present members has loaded, and the position of the first. */
  page: { users: readonly PresenceUser<object>[]; offset: number };
  onSelect: (person: Person) => void;
}

/**
 * Lists the stored members who are offline or in another channel. The page and the keys view are updated separately, so a member who comes
 * or goes is briefly in only one of them. That member counts as present, and is listed here if the page lacks them.
 */
export function AbsentMembers({ topic, stored: { members, loadMore, error }, page, onSelect }: Props) {
  const listedKeys = new Set(page.users.map(user => user.key));
  const rowOf = (person: Person) => ({ topic, person, isListed: listedKeys.has(person.id), onSelect });
  return (
    <>
      <ul aria-label="Arriving and leaving members">
        {members.map(person => <MovingRow key={person.id} {...rowOf(person)} offset={page.offset} />)}
      </ul>
      <div className="absent">
        <h3>Not here now</h3>
        <ul aria-label="Absent members">{members.map(person => <AbsentRow key={person.id} {...rowOf(person)} />)}</ul>
        <ErrorText error={error} />
        {loadMore && <button className="button" onClick={loadMore}>Show more members</button>}
      </div>
    </>
  );
}

type RowProps = Pick<Props, "topic" | "onSelect"> & { person: Person; isListed: boolean };

/** The keys view also finds a member who is present, but far from the scroll position. All rows share one subscription. */
function AbsentRow({ topic, person, isListed, onSelect }: RowProps) {
  const { users, isLoading } = usePresenceKeys(topic, [person.id]);
  const isAbsent = !isListed && !isLoading && !users.has(person.id);
  return isAbsent && <li><PersonWithStatus person={person} onClick={() => onSelect(person)} /></li>;
}

/** Shows a member whom only the keys view has. If that lasts, or began with scrolling, the member is in the part that is not loaded. */
function MovingRow({ topic, person, isListed, offset, onSelect }: RowProps & { offset: number }) {
  const { users, isLoading } = usePresenceKeys<MemberMeta>(topic, [person.id]);
  const user = users.get(person.id);
  const isInOtherList = isListed || (!isLoading && !user);
  const [lastOffset, setLastOffset] = useState<number>();
  if (isInOtherList && lastOffset !== offset) setLastOffset(offset);

  useEffect(() => {
    const timer = isInOtherList ? undefined : setTimeout(() => setLastOffset(undefined), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [isInOtherList]);
  return user && !isListed && lastOffset === offset && <li><Member user={user} onSelect={onSelect} /></li>;
}

import { usePresenceList } from "presence-tracker-client/react";
import { useState } from "react";
import { AbsentMembers } from "./AbsentMembers";
import { Member } from "./Member";
import { type Channel, type MemberMeta, type Person, STATUS_LABELS } from "./model";
import { useStoredMembers } from "./useStoredMembers";
import { ErrorText, IconButton } from "./widgets";

const ROW_HEIGHT = 48;

/** The server counts only this many matches of a search. */
const MATCHES_MAX = 100;

/** The values of the server's `MemberMeta.Group`. */
const GROUP_LABELS = { here: STATUS_LABELS.online, idle: STATUS_LABELS.away, busy: STATUS_LABELS.doNotDisturb };

/**
 * The members who are present form a virtual list: the server sorts, searches and counts them, and sends only the rows near the scroll
 * position. The other members follow, from the database.
 */
export function MemberList({ channel, onSelect }: { channel: Channel; onSelect: (person: Person) => void }) {
  const [search, setSearch] = useState("");
  const [group, setGroup] = useState<string>();
  const { scrollRef, users, offset, rows, height, total, hasMore, groups, isLoading, status, error } =
    usePresenceList<MemberMeta>(channel.topic, { rowHeight: ROW_HEIGHT, search, group });
  const stored = useStoredMembers(channel, search);

  // While a group is selected, hasMore is about that group. The others are counted among the first matches of all groups.
  const counted = [...groups.values()].reduce((sum, count) => sum + count, 0);
  const areOthersCutOff = group !== undefined && search.trim() !== "" && counted >= MATCHES_MAX;

  function describeCount(name: string): string {
    const isLowerBound = hasMore || (areOthersCutOff && name !== group);
    return `${(groups.get(name) ?? 0).toLocaleString()}${isLowerBound ? "+" : ""}`;
  }

  return (
    <aside id="members" popover="auto" aria-label="Members">
      <header>
        <h2>Members</h2>
        <span className="count" aria-live={search ? "polite" : "off"}>{!isLoading && total.toLocaleString()}{hasMore && "+"}</span>
        <IconButton icon="close" label="Hide members" popoverTarget="members" />
      </header>
      <search>
        <input
          type="search"
          aria-label="Find a member"
          placeholder="Find a member"
          maxLength={100}
          value={search}
          onChange={event => setSearch(event.target.value)}
        />
        <div className="groups">
          {Object.entries(GROUP_LABELS).map(([name, label]) => (
            <button key={name} aria-pressed={name === group} onClick={() => setGroup(name === group ? undefined : name)}>
              <strong>{isLoading ? "–" : describeCount(name)}</strong> {label}
            </button>
          ))}
        </div>
      </search>
      <ErrorText error={error} />
      <section className="scroll" aria-label="Member list" ref={scrollRef}>
        {height === 0 && !isLoading && !error && <p className="hint">No matching members are here now.</p>}
        <ul className="present" aria-label="Present members" aria-busy={status !== "active"} style={{ height }}>
          {rows.map(({ id, index, top, user }) => (
            <li key={id} style={{ top }} aria-posinset={index + 1} aria-setsize={hasMore ? -1 : total} aria-busy={!user}>
              {user ? <Member user={user} onSelect={onSelect} /> : <div className="person placeholder" />}
            </li>
          ))}
        </ul>
        {hasMore && <p className="hint">Type more of the name to find other members.</p>}
        {!group && <AbsentMembers topic={channel.topic} stored={stored} page={{ users, offset }} onSelect={onSelect} />}
      </section>
    </aside>
  );
}

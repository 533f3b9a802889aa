import { usePresencePage } from "presence-tracker-client/react";
import { useState } from "react";
import { type MemberMeta, type Person, STATUS_LABELS, statusOf } from "./model";
import { ErrorText, IconButton, PersonRow } from "./widgets";

const ROW_HEIGHT = 48;
const ROWS_ABOVE_VIEWPORT = 15;
const PAGE_SIZE = 70;

/** A virtual list. The server sorts the members by name, and sends only the rows near the scroll position. */
export function MemberList({ topic, onSelect }: { topic: string; onSelect: (person: Person) => void }) {
  const [topRow, setTopRow] = useState(0);
  const page = usePresencePage<MemberMeta>(topic, { offset: Math.max(0, topRow - ROWS_ABOVE_VIEWPORT), limit: PAGE_SIZE });
  return (
    <aside id="members" popover="auto" aria-label="Members">
      <header>
        <h2>Members</h2>
        <span className="count">{!page.isLoading && page.total.toLocaleString()}</span>
        <IconButton icon="close" label="Hide members" popoverTarget="members" />
      </header>
      <ErrorText error={page.error} />
      <section
        className="scroll"
        aria-label="Member list"
        tabIndex={0}
        onScroll={event => setTopRow(Math.floor(event.currentTarget.scrollTop / ROW_HEIGHT))}
      >
        <ul style={{ height: page.total * ROW_HEIGHT }}>
          {page.users.map(({ key, metas }, index) => {
            const { name, simulated } = metas[0]!;
            const status = statusOf(metas);
            const row = page.offset + index;
            return (
              <li key={key} style={{ top: row * ROW_HEIGHT }} aria-posinset={row + 1} aria-setsize={page.total}>
                <PersonRow
                  name={name}
                  status={status}
                  detail={STATUS_LABELS[status] + (simulated ? " · Simulated" : "")}
                  onClick={simulated ? undefined : () => onSelect({ id: key, name })}
                />
              </li>
            );
          })}
        </ul>
      </section>
    </aside>
  );
}

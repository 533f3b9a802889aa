import type { PresenceUser } from "presence-tracker-client/react";
import { type MemberMeta, type Person, STATUS_LABELS, statusOf } from "./model";
import { PersonRow } from "./widgets";

/** Shows a member who is present in the channel. */
export function Member({ user, onSelect }: { user: PresenceUser<MemberMeta>; onSelect: (person: Person) => void }) {
  const { name, simulated } = user.metas[0]!;
  const status = statusOf(user.metas);
  const detail = STATUS_LABELS[status] + (simulated ? " · Simulated" : "");
  return <PersonRow name={name} status={status} detail={detail} onClick={simulated ? undefined : () => onSelect({ id: user.key, name })} />;
}

import { useMessages } from "presence-tracker-client/react";
import useSWRImmutable from "swr/immutable";
import useSWRInfinite from "swr/infinite";
import { callApi } from "./api";
import type { Channel, Person } from "./model";

interface MemberPage {
  members: Person[];
  hasMore: boolean;
}

export interface StoredMembers {
  members: Person[];

  /** Undefined after the last page. */
  loadMore?: () => void;
  error?: Error;
}

/** Makes the user a member of the channel, and loads its members from the database, including those who are online. */
export function useStoredMembers({ name, topic }: Channel, search: string): StoredMembers {
  // The user may see the status of the other members only after joining.
  const join = (path: string) => callApi("PUT", path).then(() => true);
  const joined = useSWRImmutable<boolean, Error>(`me/channels/${name}`, join, { errorRetryInterval: 500 });

  function pathOf(_index: number, previous: MemberPage | null): string | null {
    const last = previous?.members.at(-1);
    const query = new URLSearchParams({ search, afterId: last?.id ?? "", afterName: last?.name ?? "" });
    return joined.data && previous?.hasMore !== false ? `channels/${name}/members?${query}` : null;
  }

  const options = { errorRetryInterval: 500, keepPreviousData: true, revalidateOnMount: true, revalidateAll: true };
  const { data: pages = [], error, mutate, setSize } = useSWRInfinite<MemberPage, Error>(pathOf, path => callApi("GET", path), options);
  const reload = () => void mutate();

  // A member can be added before the subscription starts, or while it is interrupted.
  useMessages(topic, "memberAdded", reload, { onSubscribed: reload });

  return {
    members: pages.flatMap(page => page.members),
    loadMore: pages.at(-1)?.hasMore ? () => void setSize(pages.length + 1) : undefined,
    error: joined.error ?? error,
  };
}

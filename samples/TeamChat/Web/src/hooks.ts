import { useMessages, usePresenceKeys } from "presence-tracker-client/react";
import { useEffect, useRef, useState, useSyncExternalStore } from "react";
import useSWR from "swr";
import { callApi } from "./api";
import { type MemberMeta, type Status, statusOf, TEAM_TOPIC } from "./model";

const ACTION_ERROR_MS = 10_000;

/** Returns a user's status, or undefined while it is unknown. All uses of this hook share one subscription. */
export function useStatus(userId: string | undefined): Status | undefined {
  const { users, isLoading, error } = usePresenceKeys<MemberMeta>(TEAM_TOPIC, userId ? [userId] : []);
  return !userId || isLoading || error ? undefined : statusOf(users.get(userId)?.metas);
}

/** Loads stored data from the API, and again when the topic's subscription starts or the server publishes "changed". */
export function useStoredData<T>(path: string, topic: string): { data?: T; error?: Error; reload: () => void } {
  const { data, error, mutate } = useSWR<T, Error>(path, () => callApi<T>("GET", path), { errorRetryInterval: 500 });
  const reload = () => void mutate();
  const subscription = useMessages(topic, "changed", reload, { onSubscribed: reload });
  return { data, error: error ?? subscription.error, reload };
}

/** Returns a function that runs asynchronous actions in order, and the error of the last action if it has failed recently. */
export function useAction(): { run: (action: () => Promise<unknown>) => Promise<void>; error?: Error } {
  const [error, setError] = useState<Error>();
  const lastAction = useRef(Promise.resolve());

  // An action is not retried, so nothing would report that the cause of its error has passed.
  useEffect(() => {
    const timer = error && setTimeout(() => setError(undefined), ACTION_ERROR_MS);
    return () => clearTimeout(timer);
  }, [error]);

  function run(action: () => Promise<unknown>): Promise<void> {
    lastAction.current = lastAction.current.then(action).then(() => setError(undefined), setError);
    return lastAction.current;
  }

  return { run, error };
}

/** Returns the URL's fragment, without the "#". */
export const useUrlFragment = (): string => useSyncExternalStore(subscribeToFragment, () => location.hash.slice(1));

function subscribeToFragment(onChange: () => void): () => void {
  addEventListener("hashchange", onChange);
  return () => removeEventListener("hashchange", onChange);
}

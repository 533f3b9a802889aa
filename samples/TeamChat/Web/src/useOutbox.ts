import { useEffect, useEffectEvent, useState } from "react";
import { mutate } from "swr";
import { callApi, RejectedError } from "./api";
import { type Message, messagesPathOf, type PendingMessage } from "./model";

const RETRY_DELAY_MS = 1_000;

export interface Outbox {
  /** The text in the input, for each channel. */
  drafts: Record<string, string>;

  /** The messages that the server has not confirmed, oldest first. */
  pending: PendingMessage[];

  /** Why a message has returned to its draft. The next edit clears it. */
  rejection?: Error;
  edit: (channel: string, text: string) => void;
  send: (channel: string, text: string) => void;
}

/** Keeps what the user has typed until the server has stored it, also across reloads. */
export function useOutbox(userId: string): Outbox {
  const [drafts, setDrafts] = useSessionState<Outbox["drafts"]>(`drafts of ${userId}`, {});
  const [pending, setPending] = useSessionState<PendingMessage[]>(`pending messages of ${userId}`, []);
  const [rejection, setRejection] = useState<Error>();

  const remove = (message: PendingMessage) => setPending(all => all.filter(other => other !== message));

  const onStored = useEffectEvent(async (message: PendingMessage, stored: Message) => {
    // Without this, the message would disappear until the list has been loaded again.
    const addStored = (list: Message[] = []) => (list.some(({ id }) => id === stored.id) ? list : [...list, stored]);
    await mutate<Message[]>(messagesPathOf(message.channel), addStored);
    remove(message);
  });

  const onRejected = useEffectEvent((message: PendingMessage, reason: Error) => {
    const { channel, text } = message;
    setDrafts(all => ({ ...all, [channel]: all[channel] ? `${text} ${all[channel]}` : text }));
    setRejection(new Error(`Not sent to #${channel}: ${reason.message}`));
    remove(message);
  });

  // One request at a time, so that no message overtakes another.
  const [oldest] = pending;
  useEffect(() => {
    let retryTimer: number | undefined;
    let isCurrent = true;

    // A request without a reply may have been stored. Repeating it is safe, because the server stores each clientId once.
    async function post(message: PendingMessage): Promise<void> {
      try {
        const stored = await callApi<Message>("POST", messagesPathOf(message.channel), { clientId: message.clientId, text: message.text });
        await onStored(message, stored);
      } catch (error) {
        if (!isCurrent) return;
        if (error instanceof RejectedError) onRejected(message, error);
        else retryTimer = setTimeout(() => void post(message), RETRY_DELAY_MS);
      }
    }

    if (oldest) void post(oldest);
    return () => {
      isCurrent = false;
      clearTimeout(retryTimer);
    };
  }, [oldest]);

  function edit(channel: string, text: string): void {
    setDrafts(all => ({ ...all, [channel]: text }));
    setRejection(undefined);
  }

  function send(channel: string, text: string): void {
    // Unlike crypto.randomUUID, this also works without HTTPS.
    const clientId = crypto.getRandomValues(new Uint32Array(4)).join("-");
    setPending(all => [...all, { clientId, channel, text }]);
    edit(channel, "");
  }

  return { drafts, pending, rejection, edit, send };
}

/** Like `useState`, but the value lasts until the tab is closed. */
function useSessionState<T>(key: string, initial: T): [T, (update: (previous: T) => T) => void] {
  const [value, setValue] = useState<T>(() => (JSON.parse(sessionStorage.getItem(key) ?? "null") as T | null) ?? initial);
  useEffect(() => sessionStorage.setItem(key, JSON.stringify(value)), [key, value]);
  return [value, setValue];
}

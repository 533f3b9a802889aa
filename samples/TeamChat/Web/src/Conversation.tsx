import { useRef } from "react";
import { Composer } from "./Composer";
import { MessageList } from "./MessageList";
import type { Channel, Person } from "./model";
import { useProfile } from "./ProfileProvider";
import { useOutbox } from "./useOutbox";

/** Shows a channel's messages and its input. It stays mounted when the channel changes, so that pending messages are still sent. */
export function Conversation({ channel, onSelect }: { channel: Channel; onSelect: (person: Person) => void }) {
  const { user } = useProfile();
  const outbox = useOutbox(user.id);
  const list = useRef<HTMLDivElement>(null);
  const draft = outbox.drafts[channel.name] ?? "";
  const pending = outbox.pending.filter(message => message.channel === channel.name);

  function send(): void {
    outbox.send(channel.name, draft);

    // The list is a reversed column, so position 0 is its newest message.
    list.current!.scrollTop = 0;
  }

  return (
    <>
      <MessageList key={channel.name} ref={list} channel={channel} pending={pending} onSelect={onSelect} />
      <Composer channel={channel} text={draft} error={outbox.rejection} onEdit={text => outbox.edit(channel.name, text)} onSend={send} />
    </>
  );
}

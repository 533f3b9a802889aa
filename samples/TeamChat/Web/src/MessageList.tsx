import { useMessages } from "presence-tracker-client/react";
import type { Ref } from "react";
import { useStoredData } from "./hooks";
import { type Channel, type Message, messagesPathOf, type PendingMessage, type Person, topicOfUser } from "./model";
import { useProfile } from "./ProfileProvider";
import { Avatar, ErrorText, Time } from "./widgets";

interface Props {
  ref: Ref<HTMLDivElement>;
  channel: Channel;
  pending: PendingMessage[];
  onSelect: (person: Person) => void;
}

export function MessageList({ ref, channel, pending, onSelect }: Props) {
  const { user, contacts } = useProfile();
  const { data: messages = [], error, reload } = useStoredData<Message[]>(messagesPathOf(channel.name), channel.topic);

  // The server omits the messages of blocked users, so a block changes the list. A list from the cache can be older than the block.
  useMessages(topicOfUser(user.id), "changed", reload, { onMissed: reload });
  const blockedIds = new Set(contacts.filter(contact => contact.relation === "blocked").map(contact => contact.id));
  const shown = messages.filter(message => !blockedIds.has(message.authorId));

  // A message can be in the list before its reply arrives.
  const unconfirmed = pending.filter(({ clientId }) => !messages.some(message => message.clientId === clientId));
  return (
    <div ref={ref} className="messages scroll" role="log" aria-label="Messages" tabIndex={0}>
      <div>
        <div className="introduction">
          <span className="hash" aria-hidden>#</span>
          <h2>Welcome to #{channel.name}</h2>
          <p className="muted">{channel.description}.</p>
        </div>
        {shown.map(({ id, authorId, authorName, text, sentAt }) => (
          <Line key={id} author={{ id: authorId, name: authorName }} text={text} sentAt={sentAt} onSelect={onSelect} />
        ))}
        {unconfirmed.map(({ clientId, text }) => <Line key={clientId} author={user} text={text} onSelect={onSelect} />)}
        <ErrorText error={error} />
      </div>
    </div>
  );
}

/** A message without `sentAt` is pending. */
function Line({ author, text, sentAt, onSelect }: { author: Person; text: string; sentAt?: number } & Pick<Props, "onSelect">) {
  return (
    <article className={sentAt ? undefined : "pending"}>
      <Avatar name={author.name} />
      <div>
        <button className="name" dir="auto" onClick={() => onSelect(author)}>{author.name}</button>
        {sentAt ? <Time value={new Date(sentAt)} /> : <small>Sending…</small>}
        <p dir="auto">{text}</p>
      </div>
    </article>
  );
}

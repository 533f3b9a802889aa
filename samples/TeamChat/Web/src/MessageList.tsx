import { useStoredData } from "./hooks";
import type { Channel, Message, Person } from "./model";
import { useProfile } from "./ProfileProvider";
import { Avatar, ErrorText, Time } from "./widgets";

export function MessageList({ channel, onSelect }: { channel: Channel; onSelect: (person: Person) => void }) {
  const { contacts } = useProfile();
  const { data: messages, error } = useStoredData<Message[]>(`channels/${channel.name}/messages`, channel.topic);
  const blockedIds = new Set(contacts.filter(contact => contact.relation === "blocked").map(contact => contact.id));
  return (
    <div className="messages scroll" role="log" aria-label="Messages" tabIndex={0}>
      <div>
        <div className="introduction">
          <span className="hash" aria-hidden>#</span>
          <h2>Welcome to #{channel.name}</h2>
          <p className="muted">{channel.description}.</p>
        </div>
        {messages?.filter(message => !blockedIds.has(message.authorId)).map(({ id, authorId, authorName, text, sentAt }) => (
          <article key={id}>
            <Avatar name={authorName} />
            <div>
              <button className="name" dir="auto" onClick={() => onSelect({ id: authorId, name: authorName })}>{authorName}</button>
              <Time value={new Date(sentAt)} />
              <p dir="auto">{text}</p>
            </div>
          </article>
        ))}
        <ErrorText error={error} />
      </div>
    </div>
  );
}

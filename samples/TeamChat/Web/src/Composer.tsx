import { usePresenceKeys, useTyping } from "presence-tracker-client/react";
import type { SyntheticEvent } from "react";
import { MentionInput } from "./MentionInput";
import type { Channel, MemberMeta } from "./model";
import { useProfile } from "./ProfileProvider";
import { ErrorText, IconButton } from "./widgets";

// On a touch screen, focusing the input would cover the messages with the on-screen keyboard.
const IS_TOUCH_SCREEN = matchMedia("(pointer: coarse)").matches;

interface Props {
  channel: Channel;
  text: string;
  error?: Error;
  onEdit: (text: string) => void;
  onSend: () => void;
}

export function Composer({ channel, text, error, onEdit, onSend }: Props) {
  const { user } = useProfile();
  const { typingKeys, notifyTyping, stopTyping } = useTyping(channel.topic);

  // Looks up the names. Blocked users appear offline, so the result leaves them out.
  const typing = usePresenceKeys<MemberMeta>(channel.topic, typingKeys.filter(key => key !== user.id));

  function edit(value: string): void {
    onEdit(value);
    if (value && user.status !== "invisible") notifyTyping();
    else stopTyping();
  }

  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    stopTyping();
    onSend();
  }

  return (
    <form className="composer" onSubmit={submit}>
      <ErrorText error={error} />
      <div className="field">
        <MentionInput
          key={channel.name}
          topic={channel.topic}
          aria-label="Message"
          placeholder={`Message #${channel.name}`}
          value={text}
          onEdit={edit}
          autoComplete="off"
          autoFocus={!IS_TOUCH_SCREEN}
          enterKeyHint="send"
        />
        <IconButton icon="send" label="Send" disabled={!text.trim()} />
      </div>
      <p className="typing truncate" aria-live="polite">{describeTyping([...typing.users.values()].map(({ metas }) => metas[0]!.name))}</p>
    </form>
  );
}

function describeTyping(names: string[]): string {
  if (names.length === 0) return "";
  if (names.length > 2) return "Several people are typing…";
  return `${names.join(" and ")} ${names.length === 1 ? "is" : "are"} typing…`;
}

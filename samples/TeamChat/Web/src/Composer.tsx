import { usePresenceKeys, useTyping } from "presence-tracker-client/react";
import { useRef, useState } from "react";
import { callApi } from "./api";
import { useAction } from "./hooks";
import { MentionInput } from "./MentionInput";
import type { Channel, MemberMeta } from "./model";
import { useProfile } from "./ProfileProvider";
import { ErrorText, IconButton } from "./widgets";

// On a touch screen, focusing the input would cover the messages with the on-screen keyboard.
const IS_TOUCH_SCREEN = matchMedia("(pointer: coarse)").matches;

export function Composer({ channel }: { channel: Channel }) {
  const { user } = useProfile();
  const [drafts, setDrafts] = useState<Record<string, string>>({});
  const text = drafts[channel.name] ?? "";
  const unsent = useRef<{ to: string; text: string }[]>([]);
  const { run, error } = useAction();
  const { typingKeys, notifyTyping, stopTyping } = useTyping(channel.topic);

  // Looks up the names. Blocked users appear offline, so the result leaves them out.
  const typing = usePresenceKeys<MemberMeta>(channel.topic, typingKeys.filter(key => key !== user.id));

  function edit(value: string): void {
    setDrafts(all => ({ ...all, [channel.name]: value }));
    if (value && user.status !== "invisible") notifyTyping();
    else stopTyping();
  }

  async function send(): Promise<void> {
    edit("");

    // One request at a time, so that no line overtakes another. The running loop also sends the lines that are added meanwhile.
    const lines = unsent.current;
    if (lines.push({ to: channel.name, text }) > 1) return;
    try {
      while (lines[0]) {
        await callApi("POST", `channels/${lines[0].to}/messages`, { text: lines[0].text });
        lines.shift();
      }
    } catch (failure) {
      const failedChannel = lines[0]!.to;
      for (const line of lines.splice(0).reverse()) {
        setDrafts(all => ({ ...all, [line.to]: all[line.to] ? `${line.text} ${all[line.to]}` : line.text }));
      }
      throw new Error(`Not sent to #${failedChannel}: ${(failure as Error).message}`, { cause: failure });
    }
  }

  return (
    <form className="composer" onSubmit={event => { event.preventDefault(); run(send); }}>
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

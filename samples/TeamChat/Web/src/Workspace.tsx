import { useIdle, useTrackPresence } from "presence-tracker-client/react";
import { useState } from "react";
import { Composer } from "./Composer";
import { useUrlFragment } from "./hooks";
import { MemberList } from "./MemberList";
import { MessageList } from "./MessageList";
import { type Person, TEAM_TOPIC } from "./model";
import { PersonDialog } from "./PersonDialog";
import { useProfile } from "./ProfileProvider";
import { Sidebar } from "./Sidebar";
import { ErrorText, IconButton } from "./widgets";

export function Workspace() {
  const { user, channels, idleSeconds } = useProfile();
  const channelName = useUrlFragment();
  const channel = channels.find(({ name }) => name === channelName) ?? channels[0]!;
  const [selected, setSelected] = useState<Person>();

  // Joins without downloading the member lists. The server decides whether the user is invisible.
  const meta = { idle: useIdle(idleSeconds * 1000), doNotDisturb: user.status === "doNotDisturb" };
  const inTeam = useTrackPresence(TEAM_TOPIC, { meta });
  const inChannel = useTrackPresence(channel.topic, { meta });

  return (
    <div className="workspace">
      <Sidebar current={channel} onSelect={setSelected} />
      <main>
        <header>
          <IconButton icon="menu" label="Show channels" popoverTarget="sidebar" />
          <h1><span className="hash">#</span>{channel.name}</h1>
          <p className="muted truncate">{channel.description}</p>
          <IconButton icon="members" label="Show members" popoverTarget="members" />
        </header>
        <ErrorText error={inTeam.error ?? inChannel.error} />
        <MessageList key={channel.name} channel={channel} onSelect={setSelected} />
        <Composer channel={channel} />
      </main>
      <MemberList key={`members ${channel.name}`} channel={channel} onSelect={setSelected} />
      {selected && <PersonDialog person={selected} onClose={() => setSelected(undefined)} />}
    </div>
  );
}

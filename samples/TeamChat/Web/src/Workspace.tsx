import { useIdle, useTrackPresence } from "presence-tracker-client/react";
import { useState } from "react";
import { Conversation } from "./Conversation";
import { useUrlFragment } from "./hooks";
import { MemberList } from "./MemberList";
import { type Channel, type MemberMeta, type Person, TEAM_TOPIC } from "./model";
import { PersonDialog } from "./PersonDialog";
import { useProfile } from "./ProfileProvider";
import { Sidebar } from "./Sidebar";
import { ErrorText, IconButton } from "./widgets";

export function Workspace() {
  const { user, channels, idleSeconds } = useProfile();
  const channelName = useUrlFragment();
  const channel = channels.find(({ name }) => name === channelName) ?? channels[0]!;
  const [selected, setSelected] = useState<Person>();
  const meta = { idle: useIdle(idleSeconds * 1000), doNotDisturb: user.status === "doNotDisturb" };

  // The server hides an invisible user at once. The tab also leaves, or the server would reveal its outdated meta with the next status.
  const isJoined = user.status !== "invisible";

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
        {isJoined && <OwnPresence channel={channel} meta={meta} />}
        <Conversation channel={channel} onSelect={setSelected} />
      </main>
      <MemberList key={`members ${channel.name}`} channel={channel} onSelect={setSelected} />
      {selected && <PersonDialog person={selected} onClose={() => setSelected(undefined)} />}
    </div>
  );
}

/** Joins the team and the channel, without downloading their member lists. */
function OwnPresence({ channel, meta }: { channel: Channel; meta: Pick<MemberMeta, "idle" | "doNotDisturb"> }) {
  const inTeam = useTrackPresence(TEAM_TOPIC, { meta });
  const inChannel = useTrackPresence(channel.topic, { meta });
  return <ErrorText error={inTeam.error ?? inChannel.error} />;
}

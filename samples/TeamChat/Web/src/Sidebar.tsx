import { usePresenceCounts } from "presence-tracker-client/react";
import { type ChangeEvent, useOptimistic, useTransition } from "react";
import { mutate } from "swr";
import { callApi, signOut } from "./api";
import { useAction, useStatus } from "./hooks";
import { type Channel, type ChosenStatus, type MemberMeta, type Person, type Profile, STATUS_LABELS } from "./model";
import { PersonWithStatus } from "./PersonWithStatus";
import { useProfile } from "./ProfileProvider";
import { Avatar, ErrorText, IconButton, PersonRow } from "./widgets";

export function Sidebar({ current, onSelect }: { current: Channel; onSelect: (person: Person) => void }) {
  const { contacts } = useProfile();
  const friends = contacts.filter(contact => contact.relation === "friend");
  const blocked = contacts.filter(contact => contact.relation === "blocked");
  return (
    <aside id="sidebar" popover="auto" aria-label="Sidebar">
      <header>
        <img src="logo.svg" alt="" width={28} height={28} />
        <strong>TeamChat</strong>
        <IconButton icon="close" label="Hide channels" popoverTarget="sidebar" />
      </header>
      <div className="scroll">
        <ChannelList current={current} />
        <h2>Friends</h2>
        {friends.length === 0 && <p className="hint">Select a member's name to add them as a friend.</p>}
        <ul aria-label="Friends">
          {friends.map(person => <li key={person.id}><PersonWithStatus person={person} onClick={() => onSelect(person)} /></li>)}
        </ul>
        {blocked.length > 0 && <h2>Blocked</h2>}
        <ul aria-label="Blocked">
          {blocked.map(person => <li key={person.id}><PersonRow name={person.name} onClick={() => onSelect(person)} /></li>)}
        </ul>
      </div>
      <Account />
    </aside>
  );
}

function ChannelList({ current }: { current: Channel }) {
  const { channels } = useProfile();
  const { counts, error } = usePresenceCounts<MemberMeta>(channels.map(channel => channel.topic), { preview: 3 });
  const closeDrawer = () => document.getElementById("sidebar")?.hidePopover();
  return (
    <nav aria-label="Channels">
      <h2>Channels</h2>
      {channels.map(({ name, topic }) => (
        <a key={name} href={`#${name}`} aria-current={name === current.name && "page"} onClick={closeDrawer}>
          <span className="hash">#</span>{name}
          <span className="avatars">{counts.get(topic)?.users?.map(user => <Avatar key={user.key} name={user.metas[0]!.name} />)}</span>
          <span className="count" title="Users in this channel now">{counts.get(topic)?.keys.toLocaleString()}</span>
        </a>
      ))}
      <ErrorText error={error} />
    </nav>
  );
}

async function saveStatus(status: ChosenStatus): Promise<void> {
  await callApi("PUT", "me/status", { status });
  await mutate<Profile>("me", profile => profile && { ...profile, user: { ...profile.user, status } });
}

function Account() {
  const { user } = useProfile();
  const statusSeenByOthers = useStatus(user.id);
  const { run, error } = useAction();
  const [shownStatus, showStatus] = useOptimistic(user.status);
  const [isSaving, startSaving] = useTransition();

  // The selector shows a choice at once. Otherwise the next arrow key would start from the previous status.
  function choose(event: ChangeEvent<HTMLSelectElement>): void {
    const status = event.target.value as ChosenStatus;
    startSaving(async () => {
      showStatus(status);
      await run(() => saveStatus(status));
    });
  }

  return (
    <>
      <ErrorText error={error} />
      <footer className="account">
        <Avatar name={user.name} status={statusSeenByOthers} />
        <div className="lines">
          <bdi className="name truncate">{user.name}</bdi>
          <select aria-label="Your status" aria-busy={isSaving} value={shownStatus} onChange={choose}>
            <option value="online">{statusSeenByOthers === "away" ? STATUS_LABELS.away : STATUS_LABELS.online}</option>
            <option value="doNotDisturb">{STATUS_LABELS.doNotDisturb}</option>
            <option value="invisible">{STATUS_LABELS.invisible}</option>
          </select>
        </div>
        <IconButton icon="signOut" label="Sign out" onClick={signOut} />
      </footer>
    </>
  );
}

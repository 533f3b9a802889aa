import { useEffect, useRef } from "react";
import { callApi } from "./api";
import { useAction, useStatus, useStoredData } from "./hooks";
import { type Person, type Relation, STATUS_LABELS, topicOfUser } from "./model";
import { useProfile } from "./ProfileProvider";
import { Avatar, ErrorText, IconButton } from "./widgets";

/** Shows a user, with buttons to add them as a friend or block them. */
export function PersonDialog({ person, onClose }: { person: Person; onClose: () => void }) {
  const { user, contacts } = useProfile();

  // A user whose status is private looks offline in a keys view, so the page first asks whether it may see the status.
  const access = useStoredData<{ isStatusVisible: boolean }>(`users/${person.id}`, topicOfUser(user.id));
  const seenStatus = useStatus(access.data?.isStatusVisible ? person.id : undefined);
  const { run, error } = useAction();
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);

  const current = contacts.find(contact => contact.id === person.id)?.relation;
  const status = current === "blocked" ? undefined : seenStatus;
  const close = () => dialog.current?.close();
  const toggle = (relation: Relation) =>
    run(() => callApi("PUT", `me/contacts/${person.id}`, { relation: relation === current ? null : relation }).then(close));

  return (
    <dialog ref={dialog} className="card" aria-label={person.name} closedby="any" onClose={onClose}>
      <IconButton icon="close" label="Close" onClick={close} />
      <Avatar name={person.name} status={status} />
      <div>
        <h2>{person.name}</h2>
        <p className="muted">{current === "blocked" ? "Blocked" : status && STATUS_LABELS[status]}</p>
      </div>
      {person.id !== user.id && (
        <>
          {current !== "blocked" && (
            <button className="button primary" onClick={() => toggle("friend")}>{current ? "Remove friend" : "Add friend"}</button>
          )}
          <button className="button danger" onClick={() => toggle("blocked")}>{current === "blocked" ? "Unblock" : "Block"}</button>
          <p className="hint">Blocking hides their messages from you, and you appear offline to each other.</p>
        </>
      )}
      <ErrorText error={error ?? access.error} />
    </dialog>
  );
}
